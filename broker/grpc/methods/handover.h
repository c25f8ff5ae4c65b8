/* Hands the messages of a pop to the client of a ReceiveMessage call. Messages that do not reach
 * the client are released, so that only a real delivery counts as an attempt. Gateway thread. */
#ifndef BROKER_GRPC_METHODS_HANDOVER_H
#define BROKER_GRPC_METHODS_HANDOVER_H

#include "broker/grpc/transport/call.h"

enum { RECEIVE_BATCH_MAX = 32 };

/* Whether the client no longer wants messages. */
typedef bool handover_abandoned(const struct call *call);

/* `response` is call->target's successful response to a pop, of the consumer group's retry topic or
 * else of the requested topic. Takes over the call: it finishes with the messages, or `released`
 * runs if none of them went to this client. */
void handover(struct call *call, const struct command *response, bool from_retry_topic,
              handover_abandoned *abandoned, call_step *released);

#endif
