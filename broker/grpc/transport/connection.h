/* A client's connection, which http2.c owns. Gateway thread. */
#ifndef BROKER_GRPC_TRANSPORT_CONNECTION_H
#define BROKER_GRPC_TRANSPORT_CONNECTION_H

#include "broker/grpc/gateway_state.h"

/* What a call does to its stream, which must be open. */
struct stream_ops {
    void (*respond)(struct call *call); /* The call has new output, or has finished. */
    void (*reset)(struct call *call);
};

struct connection {
    struct gateway *gateway;
    struct list in_gateway;
    struct list in_unflushed;
    const struct stream_ops *streams;
    void *transport;
    struct host peer;
    struct nghttp2_session *http2;
    struct discarded_streams discarded;
    struct list calls;   /* Including cancelled ones that are still running. */
    struct map sessions; /* By client id: the clients of a process may share a connection. */
    size_t held;         /* Bytes. */
    uint64_t go_away_ms; /* When http2_dismiss() takes its second step; 0: not dismissed. */
    bool anonymous;      /* It has yet to authenticate. */
    bool failed;         /* nghttp2 may not be run again. */
};

#endif
