/* A consumer group's first pop of a topic stores its offsets in all queues, including the empty
 * ones. From then on the group receives every message that arrives, and those messages count as its
 * lag. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_SUBSCRIBE_H
#define BROKER_CORE_CONSUME_POP_SUBSCRIBE_H

#include "broker/core/consume/pop_look.h"

/* Proposes an offset for each queue in which the consumer group has none. Returns true if the
 * waiter (copied) will be called, once all are decided. Returns false if none is missing or they
 * cannot be proposed now. Reads the queue index, so it must run within store_attempt(). */
bool pop_subscribe(struct broker *broker, const struct pop *pop, const struct waiter *waiter);

/* Whether the pop's consumer group lacks an offset in any of the topic's readable queues. */
bool pop_lacks_offsets(const struct broker *broker, const struct pop *pop);

#endif
