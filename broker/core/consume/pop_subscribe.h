/* A group's first pop of a topic stores its offsets in all queues, the empty ones too. From then on
 * whatever arrives is the group's to consume, and shows as its lag. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_SUBSCRIBE_H
#define BROKER_CORE_CONSUME_POP_SUBSCRIBE_H

#include "broker/core/consume/pop_look.h"

/* Proposes the missing offsets. True if the waiter (copied) will be called, once they are all
 * decided. False if none is missing or they cannot be proposed now. Reads the index, so it must run
 * in a store attempt. */
bool pop_subscribe(struct broker *broker, const struct pop *pop, const struct waiter *waiter);

/* Whether the group lacks an offset in any read queue. */
bool pop_lacks_offsets(const struct broker *broker, const struct pop *pop);

#endif
