/* A client's connection, which http2.c owns. Gateway thread. */
#ifndef BROKER_GRPC_TRANSPORT_CONNECTION_H
#define BROKER_GRPC_TRANSPORT_CONNECTION_H

#include "broker/grpc/gateway_state.h"

/* The operations that a call performs on its HTTP/2 stream, which must be open. */
struct stream_ops {
    void (*respond)(struct call *call); /* Called when the call has new output, or has finished. */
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
    /* All calls of the connection, including cancelled ones that are still running. */
    struct list calls;
    size_t shed_calls;
    /* The sessions by client id. Several clients in one process may share a connection. */
    struct map sessions;
    size_t held; /* The bytes held by this connection's calls and sessions. */
    /* When to send the final GOAWAY after http2_dismiss(); 0 if the connection was not
     * dismissed. */
    uint64_t go_away_ms;
    uint32_t bytes;      /* Its part of the node's connection_bytes. */
    uint32_t ticket;     /* From node_connections_add(). */
    floating_set dialed; /* The floating address that the client dialed, if any. */
    bool leaving;        /* That address is about to move, so no call may take messages. */
    bool anonymous;      /* The connection has not authenticated yet. */
    bool failed; /* The connection is being closed, and nghttp2 must not be run on it again. */
};

#endif
