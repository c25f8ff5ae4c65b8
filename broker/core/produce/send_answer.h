/* The response to a send. Loop thread only. Source: SendMessageResponseHeader. */
#ifndef BROKER_CORE_PRODUCE_SEND_ANSWER_H
#define BROKER_CORE_PRODUCE_SEND_ANSWER_H

#include "broker/core/broker.h"

/* The waiter callback of a send: responds to the producer. Takes ownership of the waiter's context,
 * a struct stored_context, which a one-way send may lack. The response to a duplicate timer may
 * first wait for a store read, or for the original's entry to be applied. */
void send_on_stored(struct broker *broker, const struct waiter *waiter,
                    const struct operation *operation, const struct operation_result *result);

#endif
