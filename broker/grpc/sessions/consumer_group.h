/* Loads a consumer group's settings from the broker groups that hold the topics that it consumes.
 *
 * The settings may differ between them, because a broker group creates a consumer group with
 * defaults on first use. The consumer group is FIFO if any broker group says so. Its retry settings
 * come from the first broker group, by name, where an operator has changed the defaults. Gateway
 * thread. */
#ifndef BROKER_GRPC_SESSIONS_CONSUMER_GROUP_H
#define BROKER_GRPC_SESSIONS_CONSUMER_GROUP_H

#include "broker/grpc/transport/call.h"

/* Run `then` with session->group set, or fail the call. The names must live as long as the call's
 * request. */
void consumer_group_load(struct call *call, const Pb__Resource *group, const Pb__Resource *topic,
                         call_step *then);
/* Like consumer_group_load(), for all topics of a subscription. */
void consumer_group_load_subscribed(struct call *call, const Pb__Subscription *subscription,
                                    call_step *then);

/* Whether the session's consumer group receives each queue of this topic in order. */
bool consumer_group_keeps_order(const struct call *call, const Pb__Resource *topic);

#endif
