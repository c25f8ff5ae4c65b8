/* A broker group that has just gained a topic has no lite subscriptions, and clients send their
 * full list only every 30 seconds. So a session's first receive there copies the subscriptions from
 * another broker group. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_LITE_COPY_H
#define BROKER_GRPC_SESSIONS_LITE_COPY_H

#include "broker/grpc/sessions/topics.h"

/* The state of copying a client's lite subscriptions to the broker group `to`. It lives as long as
 * the call. */
struct lite_copy {
    struct slice group;
    struct slice topic;
    struct target *to;
    call_step *then;
    size_t next; /* The index in catalog.groups of the next broker group to ask. */
};

/* Returns false if the broker group `to` needs no copy. Otherwise starts the copy, and runs `then`
 * afterwards, whether or not it succeeded. call->work must begin with a struct lite_copy, whose
 * first four fields the caller has set. */
bool lite_copy_begin(struct call *call, const struct topic_view *view);

#endif
