/* Hands the messages of a pop to the client of a ReceiveMessage call. Whatever does not get there
 * is released, so that only a delivery counts as an attempt. Gateway thread. */
#ifndef BROKER_GRPC_METHODS_HANDOVER_H
#define BROKER_GRPC_METHODS_HANDOVER_H

#include "broker/grpc/transport/call.h"

enum { RECEIVE_BATCH_MAX = 32 };

/* Whether the client no longer wants messages. */
typedef bool handover_abandoned(const struct call *call);

/* `response` is call->target's successful response to a pop, of the group's retry topic or else of
 * the topic that the request names. Passes the call on: it finishes with messages, or `released`
 * runs because none of them was for this client. */
void handover(struct call *call, const struct command *response, bool from_retry_topic,
              handover_abandoned *abandoned, call_step *released);

#endif
