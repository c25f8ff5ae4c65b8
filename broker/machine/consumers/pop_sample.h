/* Statistics of a queue's unacknowledged deliveries, at a bounded cost. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_POP_SAMPLE_H
#define BROKER_MACHINE_CONSUMERS_POP_SAMPLE_H

#include "broker/machine/consumers/pops.h"
#include "broker/machine/consumers/queue_work.h"

struct pop_sample {
    size_t examined;
    uint32_t repeated; /* Those that were delivered more than once. */
    int64_t first;     /* The lowest offset; INT64_MAX if there is none. */
};

/* Examines up to `max` of the deliveries in memory, the earliest first. Reads no paged rows. */
struct pop_sample pop_sample_take(const struct group_work *group, const struct queue *queue,
                                  size_t max);

/* Finds the earliest of those that its consumer has not put off beyond the log time `until_ms`. An
 * ordered one counts in any case, since it blocks its queue. */
bool pop_sample_current(const struct group_work *group, const struct queue *queue, size_t max,
                        uint64_t until_ms, struct machine_popped *out);

#endif
