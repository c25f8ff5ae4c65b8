/* Which connection last pulled from a queue for a consumer group, or reported its progress there.
 * Clients divide queues among themselves, so the broker can only observe the result. Kept with the
 * queue's progress in traffic.c, and evicted with it. Loop thread only. */
#ifndef BROKER_CORE_STATS_QUEUE_OWNERS_H
#define BROKER_CORE_STATS_QUEUE_OWNERS_H

#include "broker/core/stats/traffic.h"

/* Records that this channel pulled from the queue, or committed an offset in it. Does nothing if
 * `queue` is NULL. */
void queue_owner_note(struct traffic *traffic, struct slice group, const struct queue *queue,
                      uint64_t channel_id);

/* Returns the id of the channel that last consumed the queue for this consumer group, or 0 if none
 * is known. The channel may have closed since. */
uint64_t queue_owner(const struct traffic *traffic, struct slice group, const struct queue *queue);

/* Counts the calls of queue_owner_note() for this consumer group and queue. The count wraps
 * around. */
uint32_t queue_owner_touches(const struct traffic *traffic, struct slice group,
                             const struct queue *queue);

#endif
