/* Forks: moments from which queue offsets mean other messages than consumers may remember
 * (docs/decisions/0098).
 *
 * A restore, a promotion or an unsafe recovery forks every queue of the group at its end. A topic
 * that takes the name of a deleted one forks at offset 0. A week's watch follows, in which
 * core/positions checks consumers' positions. Feature level 4. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_FORK_H
#define BROKER_MACHINE_CONSUMERS_FORK_H

#include "broker/machine/machine.h"

#define FORK_WATCH_MS (UINT64_C(7) * 24 * 3600 * 1000)

struct fork_watch {
    uint64_t id; /* Unique in this log. */
    uint64_t until_ms;
    int64_t kept_end; /* Offsets below this still mean the same messages. */
    /* The watch that this one replaced; 0 if there was none, or if its week is over. For a consumer
     * that has not joined it, the kept end is that of the earliest fork. */
    uint64_t earlier_id;
    int64_t earliest_end;
};

/* False if the queue is not watched. `topic` may be the name of an LMQ. */
bool machine_fork_watch(const struct machine *machine, struct slice topic, int32_t queue_id,
                        struct fork_watch *watch);

/* When the topic took the name of a deleted one; 0 if it did not, or if the group has forked since.
 */
uint64_t machine_topic_return_ms(const struct machine *machine, struct slice topic);

/* The last restore or promotion; zero if there was none. */
struct group_fork {
    uint64_t time_ms;
    uint64_t position; /* From here on, the lost history had other entries. */
};
struct group_fork machine_group_fork(const struct machine *machine);

/* An empty client stands for the consumer group. */
uint64_t fork_join_key(uint64_t watch_id, struct slice topic, int32_t queue_id, struct slice group,
                       struct slice client);
/* The log time of the JOIN with that key; 0 if there is none, or after a miss (paged.h). */
uint64_t machine_fork_joined_ms(const struct machine *machine, uint64_t key);

#endif
