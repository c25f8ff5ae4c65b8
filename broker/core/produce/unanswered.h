/* Logs the moments at which a producer may have missed the response for a timer (decision 0086).
 *
 * A replica notes what befalls its own connections. What it can no longer note, the leader infers
 * from a closed link or an election. Nothing fails; loop thread only. */
#ifndef BROKER_CORE_PRODUCE_UNANSWERED_H
#define BROKER_CORE_PRODUCE_UNANSWERED_H

#include "broker/core/channel/channel.h"

struct broker;

/* Zero is empty. */
struct unanswered {
    struct buf spans; /* struct operation_unanswered; not yet proposed. */
    uint64_t slow_bucket;
};

/* A send of a timer has its result. `channel` is NULL if it has closed. The time is the log's. */
void unanswered_on_result(struct broker *broker, struct channel *channel, struct host host,
                          uint64_t sent_ms, enum status status);
void unanswered_on_closed(struct broker *broker, const struct channel *channel);
void unanswered_on_leading(struct broker *broker);
/* Proposes what has been noted. */
void unanswered_turn(struct broker *broker);

#endif
