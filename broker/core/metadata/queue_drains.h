/* When a topic's queue count is reduced, the removed queues stay in its route until they are
 * drained (decision 0061).
 *
 * Every replica serves reads of topic_readable_count() queues. The leader lists them all in the
 * route until a scan shows that no consumer group needs the last ones. Not replicated. Loop thread
 * only. */
#ifndef BROKER_CORE_METADATA_QUEUE_DRAINS_H
#define BROKER_CORE_METADATA_QUEUE_DRAINS_H

#include "broker/machine/machine.h"

struct broker;
struct queue_drains;

struct queue_drains *queue_drains_new(void);
void queue_drains_free(struct queue_drains *drains);

void queue_drains_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted);
void queue_drains_on_leading(struct broker *broker);
/* Call every BROKER_TICK_MS. */
void queue_drains_tick(struct broker *broker);

/* The number of read queues that the topic's route lists. */
int32_t queue_drains_routed(const struct broker *broker, const struct topic *topic);

/* Returns the queue in which to store a message for `queue_id`. That is `queue_id` itself, unless
 * the queue has just been removed and the producer may still have the old route. */
int32_t queue_drains_redirect(const struct broker *broker, const struct topic *topic,
                              int32_t queue_id);

/* Returns a connected consumer group that subscribes to the topic but has no offsets in it, or
 * NULL. Such a group broadcasts or has just started, so its progress is unknown. Leader only. */
const struct name *untracked_consumers(const struct broker *broker, const struct topic *topic);

#endif
