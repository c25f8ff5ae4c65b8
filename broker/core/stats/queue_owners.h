/* Which connection last pulled from a queue for a consumer group, or reported its progress there.
 * Clients divide queues among themselves, so the broker can only observe the result. Kept with the
 * queue's progress in traffic.c, and evicted with it. Loop thread only. */
#ifndef BROKER_CORE_STATS_QUEUE_OWNERS_H
#define BROKER_CORE_STATS_QUEUE_OWNERS_H

#include "broker/core/stats/traffic.h"

/* `queue` may be NULL, which does nothing. */
void queue_owner_note(struct traffic *traffic, struct slice group, const struct queue *queue,
                      uint64_t channel_id);

/* The id of a channel, which may have closed since; 0 if none is known. */
uint64_t queue_owner(const struct traffic *traffic, struct slice group, const struct queue *queue);

/* How often an owner was noted; it wraps. */
uint32_t queue_owner_touches(const struct traffic *traffic, struct slice group,
                             const struct queue *queue);

#endif
