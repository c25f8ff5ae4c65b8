/* The queues in which a consumer holds messages, by its response to GET_CONSUMER_RUNNING_INFO.
 * Pure; any thread. Source: ConsumerRunningInfo, ProcessQueueInfo. */
#ifndef COMMON_REMOTING_DECODING_CACHED_QUEUES_H
#define COMMON_REMOTING_DECODING_CACHED_QUEUES_H

#include "common/remoting/body.h"

/* `first` is the lowest offset that the consumer holds. The queue is borrowed. */
typedef void cached_queue_fn(void *context, const struct queue_name *queue, int64_t first);

/* Malformed text has no such queues. */
void cached_queues_visit(struct slice text, cached_queue_fn *visit, void *context);

#endif
