/* Counts the messages that consumer groups finish and fail, for rates and metrics.
 *
 * A message is finished when it is acknowledged or a commit passes it, unless it was sent back or a
 * filter dropped it. Only the leader counts. Not replicated. Loop thread only. */
#ifndef BROKER_CORE_STATS_OUTCOMES_H
#define BROKER_CORE_STATS_OUTCOMES_H

#include "broker/core/stats/rates.h"
#include "broker/machine/machine.h"

struct broker;

/* These implement struct machine_events; `context` is the broker. */
void outcomes_on_committed(void *context, struct slice group, const struct queue *queue,
                           int64_t from, int64_t to);
void outcomes_on_acknowledged(void *context, struct slice group, struct slice topic,
                              uint64_t count);

/* A consumer has sent back a message of the topic `stored`, which was first sent to `origin`.
 * Here and below, `failures` says how often that message has failed. `delay_ms` is until its retry.
 */
void outcomes_on_sent_back(struct broker *broker, struct slice group, struct slice stored,
                           struct slice origin, int64_t failures, uint64_t delay_ms);

/* A message is popped again. Its last delivery, at the log time `last_pop_ms`, has failed unless
 * the group's members have changed since: a consumer that stops or reconnects drops what it held.
 */
void outcomes_on_popped_again(struct broker *broker, struct slice group, struct slice topic,
                              uint64_t last_pop_ms, int64_t failures);

/* Of the last minute. */
struct outcomes {
    bool known; /* False if the table of rates has no room for them. */
    struct rate_sum delivered;
    struct rate_sum finished;
    struct rate_sum failed;
    uint64_t failed_again; /* Those that are more than putting a message off briefly. */
};

struct outcomes outcomes_of(const struct broker *broker, struct slice group, struct slice topic);

#endif
