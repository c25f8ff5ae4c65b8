/* Queues that a topic no longer has, but that stay in its route until they are drained
 * (docs/decisions/0061).
 *
 * Every replica serves reads of topic_readable_count() queues. The leader lists fewer in the route
 * once a scan shows that no consumer group needs the last ones. Until a scan has shown that, it
 * lists them all. Soft state. Loop thread only. */
#ifndef BROKER_CORE_METADATA_QUEUE_DRAINS_H
#define BROKER_CORE_METADATA_QUEUE_DRAINS_H

#include "broker/machine/machine.h"

struct broker;
struct queue_drains;

struct queue_drains *queue_drains_new(void);
void queue_drains_free(struct queue_drains *drains);

void queue_drains_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted);
void queue_drains_on_leading(struct broker *broker);
/* Every BROKER_TICK_MS. */
void queue_drains_tick(struct broker *broker);

/* The read queues that the topic's route lists. */
int32_t queue_drains_routed(const struct broker *broker, const struct topic *topic);

/* The queue for a message whose producer may still have the route from before a reduction:
 * queue_id itself, unless that queue has just been removed. */
int32_t queue_drains_redirect(const struct broker *broker, const struct topic *topic,
                              int32_t queue_id);

/* A connected consumer group that subscribes to the topic and has no offsets in it, because it
 * broadcasts or has just started; NULL. Nobody knows what it has read. Leader only. */
const struct name *untracked_consumers(const struct broker *broker, const struct topic *topic);

#endif
