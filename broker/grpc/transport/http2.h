/* A client's HTTP/2 connection, implemented with nghttp2. Each stream carries one gRPC call.
 * Gateway thread. */
#ifndef BROKER_GRPC_TRANSPORT_HTTP2_H
#define BROKER_GRPC_TRANSPORT_HTTP2_H

#include "broker/grpc/transport/connection.h"

/* The owner of the socket calls these three functions. http2_close() cancels the calls and frees
 * the connection. */
struct connection *http2_open(struct gateway *gateway, void *transport, struct host peer);
void http2_receive(struct connection *connection, struct slice bytes);
void http2_close(struct connection *connection);

/* Write as much as flow control and the socket allow. */
void http2_flush(struct connection *connection);
/* These send the two GOAWAY frames of a graceful shutdown. Only the second rejects new streams. */
void http2_announce_shutdown(struct connection *connection);
void http2_go_away(struct connection *connection);
/* Make the client use a new connection for its next call. Running calls go on. */
void http2_dismiss(struct connection *connection);
/* Sends the final GOAWAY of a dismissed connection when it is due. Call about once a second. */
void http2_sweep(struct connection *connection);

#endif
