/* A TCP stream between nodes, under TLS with the cluster key if there is one. Loop thread only.
 *
 * The functions stand in for libuv's of the same names, which they call directly without a key.
 * The owner connects, accepts and closes `tcp` itself, and owns its `data`. No byte reaches the
 * owner from a peer that must have the key and has not proved it. */
#ifndef COMMON_NET_NODE_STREAM_H
#define COMMON_NET_NODE_STREAM_H

#include "common/base/log.h"

#include <uv.h>

struct node_tls {
    struct tls *server; /* NULL: there is no cluster key. */
    struct tls *client; /* NULL: connect in plaintext. */
    bool required;      /* Reject plaintext. */
    const struct log *log;
    uint64_t warning_due_ms;
};

/* Zeroed at first. */
struct node_stream {
    uv_tcp_t tcp;
    struct stream_cipher *cipher;
};

/* Call one of these before the first read or write. `tls` is borrowed and may be NULL. */
void node_stream_as_server(struct node_stream *stream, struct node_tls *tls);
void node_stream_as_client(struct node_stream *stream, struct node_tls *tls);
/* Call from the close callback of `tcp`. */
void node_stream_release(struct node_stream *stream);

/* An accepted connection on its way to another loop. */
struct moved_stream {
    int fd;
    struct stream_cipher *cipher;
};

/* Call from the close callback of `tcp`, before node_stream_release(). `copy` is from
 * socket_copy(), and `tls` is that of the other loop. Bytes that were read and not delivered are
 * lost. */
struct moved_stream node_stream_move_out(struct node_stream *stream, int copy,
                                         struct node_tls *tls);
/* Into an initialized `tcp`. Takes `moved`, also on an error, which is one of libuv. */
int node_stream_move_in(struct node_stream *stream, struct moved_stream moved);

/* May call on_read before it returns, with bytes that were decrypted earlier. */
int node_stream_read_start(struct node_stream *stream, uv_alloc_cb on_alloc, uv_read_cb on_read);
void node_stream_read_stop(struct node_stream *stream);
/* Stop reading the socket, but deliver what was read. Starting again then calls nothing. */
void node_stream_throttle(struct node_stream *stream);

/* The client writes first, one buffer, and then waits for its callback. That write starts the
 * handshake; its callback is not called if the owner closes the stream meanwhile. */
int node_stream_write(uv_write_t *request, struct node_stream *stream, const uv_buf_t *bufs,
                      unsigned count, uv_write_cb on_written);
int node_stream_try_write(struct node_stream *stream, const uv_buf_t *bufs, unsigned count);

#endif
