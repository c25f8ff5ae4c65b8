/* A broker group that has just gained a topic has no lite subscriptions, and clients list theirs
 * only every 30 seconds. So a session's first receive there copies them from another group.
 * Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_LITE_COPY_H
#define BROKER_GRPC_SESSIONS_LITE_COPY_H

#include "broker/grpc/sessions/topics.h"

/* Lives as long as the call. */
struct lite_copy {
    struct slice group;
    struct slice topic;
    struct target *to;
    call_step *then;
    size_t next; /* In the catalog: the group to ask. */
};

/* False if `to` needs no copy. Otherwise `then` runs afterwards, whether it has succeeded or not.
 * call->work must begin with the struct, whose first four fields the caller has set. */
bool lite_copy_begin(struct call *call, const struct topic_view *view);

#endif
