/* A TCP stream between nodes, under TLS with the cluster key if there is one. Loop thread only.
 *
 * The functions stand in for libuv's of the same names, which they call directly if there is no
 * key. The owner connects, accepts and closes `tcp` itself, and owns its `data`. If the key is
 * required, no byte reaches the owner until the peer has proved that it has the key. */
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

/* Must be zeroed before its first use. */
struct node_stream {
    uv_tcp_t tcp;
    struct stream_cipher *cipher;
};

/* Call node_stream_as_server() or node_stream_as_client() before the first read or write. `tls` is
 * borrowed and may be NULL. */
void node_stream_as_server(struct node_stream *stream, struct node_tls *tls);
void node_stream_as_client(struct node_stream *stream, struct node_tls *tls);
/* Call from the close callback of `tcp`. */
void node_stream_release(struct node_stream *stream);

/* Counts the peer in the account of rejections, with a static `reason`. It makes no finding, since
 * the links between nodes have their own. */
void node_stream_count_rejection(const struct node_stream *stream, const struct log *log,
                                 const char *reason, const char *text);

/* An accepted connection on its way to another loop. */
struct moved_stream {
    int fd;
    struct stream_cipher *cipher;
};

/* Detaches the stream for another loop. Call it from the close callback of `tcp`, before
 * node_stream_release(). `copy` is from socket_copy(), and `tls` is that of the other loop. Bytes
 * that were read and not delivered are lost. */
struct moved_stream node_stream_move_out(struct node_stream *stream, int copy,
                                         struct node_tls *tls);
/* Attaches a moved stream to an initialized `tcp`. Takes ownership of `moved`, even on failure.
 * Returns 0 or a libuv error. */
int node_stream_move_in(struct node_stream *stream, struct moved_stream moved);

/* May call on_read before it returns, with bytes that were decrypted earlier. */
int node_stream_read_start(struct node_stream *stream, uv_alloc_cb on_alloc, uv_read_cb on_read);
void node_stream_read_stop(struct node_stream *stream);
/* Stops reading the socket, but still delivers what was already read. A later
 * node_stream_read_start() therefore does not call on_read before it returns. */
void node_stream_throttle(struct node_stream *stream);

/* A client must write first, one buffer, and then wait for that write's callback. The write starts
 * the TLS handshake; its callback is not called if the owner closes the stream meanwhile. */
int node_stream_write(uv_write_t *request, struct node_stream *stream, const uv_buf_t *bufs,
                      unsigned count, uv_write_cb on_written);
int node_stream_try_write(struct node_stream *stream, const uv_buf_t *bufs, unsigned count);

#endif
