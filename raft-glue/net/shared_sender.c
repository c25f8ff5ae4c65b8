/* One attempt at a shared connection to another process. After a failure the peer is kept for
 * SHARED_RETRY_MS, which delays the next attempt. Any group that has a note for that process then
 * starts a new one. */
#include "common/net/dial.h"
#include "raft-glue/net/replica_listen.h"
#include "raft-glue/net/shared_links_internal.h"

#include <inttypes.h>
#include <stdlib.h>

enum { GREETING_TIMEOUT_MS = 1000 };

struct shared_sender {
    struct shared_links *shared;
    struct shared_peer *peer;
    struct node_stream stream;
    /* The timeout while connecting, and the delay before a retry once the connection is down. */
    uv_timer_t timer;
    bool down; /* The stream is closed or closing. */
    unsigned handles;
    uv_connect_t connect;
    struct dial *dial;
    uv_write_t write;
    struct buf writing; /* The bytes of the write under way; empty if there is none. */
    /* One byte extra, to detect unexpected data after the response. */
    uint8_t answer[HELLO_ANSWER_SIZE + 1];
    size_t answer_size;
};

static void on_timer(uv_timer_t *timer);

static void on_closed(uv_handle_t *handle)
{
    struct shared_sender *sender = handle->data;
    if (--sender->handles == 0) {
        node_stream_release(&sender->stream);
        buf_close(&sender->writing);
        free(sender);
    }
}

static void lose(struct shared_sender *sender)
{
    if (sender->down) {
        return;
    }
    log_debug(sender->shared->options.log, "shared link down", "node=%" PRIu64,
              sender->peer->route.node);
    shared_peer_set_open(sender->shared, sender->peer, false);
    sender->down = true;
    dial_cancel(&sender->dial);
    uv_close((uv_handle_t *)&sender->stream.tcp, on_closed);
    uv_timer_start(&sender->timer, on_timer, SHARED_RETRY_MS, 0);
}

void shared_sender_close(struct shared_peer *peer)
{
    struct shared_sender *sender = peer->sender;
    lose(sender);
    shared_peer_forget(sender->shared, peer);
    sender->peer = NULL;
    uv_close((uv_handle_t *)&sender->timer, on_closed);
}

static void on_timer(uv_timer_t *timer)
{
    struct shared_sender *sender = timer->data;
    if (sender->down) {
        shared_sender_close(sender->peer);
    } else {
        lose(sender);
    }
}

static void on_written(uv_write_t *write, int status)
{
    struct shared_sender *sender = CONTAINER_OF(write, struct shared_sender, write);
    buf_clear(&sender->writing);
    if (status != 0) {
        lose(sender);
    }
}

static void write_later(struct shared_sender *sender)
{
    uv_buf_t buf = uv_buf_init((char *)sender->writing.data, (unsigned)sender->writing.size);
    if (node_stream_write(&sender->write, &sender->stream, &buf, 1, on_written) != 0) {
        lose(sender);
    }
}

void shared_sender_write(struct shared_peer *peer, struct slice bytes)
{
    struct shared_sender *sender = peer->sender;
    if (sender->writing.size > 0) {
        return; // The socket is full. Drop the notes, since late heartbeats are useless.
    }
    uv_buf_t buf = uv_buf_init((char *)(uintptr_t)bytes.data, (unsigned)bytes.size);
    int written = node_stream_try_write(&sender->stream, &buf, 1);
    buf_put_slice(&sender->writing, slice_from(bytes, written > 0 ? (size_t)written : 0));
    if (sender->writing.size > 0) {
        write_later(sender);
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct shared_sender *sender = handle->data;
    *buf = uv_buf_init((char *)sender->answer + sender->answer_size,
                       (unsigned)(sizeof sender->answer - sender->answer_size));
}

/* Reads the response to the hello, which is all that the other side ever sends. */
static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buf)
{
    (void)buf;
    struct shared_sender *sender = stream->data;
    enum hello_answer answer = HELLO_NOT_READY;
    sender->answer_size += size > 0 ? (size_t)size : 0;
    if (sender->down || size == 0 || (size > 0 && sender->answer_size < HELLO_ANSWER_SIZE)) {
        return;
    }
    if (size < 0 || sender->answer_size > HELLO_ANSWER_SIZE ||
        hello_answer_decode(slice_of(sender->answer, HELLO_ANSWER_SIZE), &answer) != STATUS_OK ||
        answer != HELLO_WELCOME) {
        lose(sender);
        return;
    }
    uv_timer_stop(&sender->timer);
    shared_peer_set_open(sender->shared, sender->peer, true);
    log_info(sender->shared->options.log, "shared link up", "node=%" PRIu64,
             sender->peer->route.node);
}

static void on_connected(uv_connect_t *connect, int status)
{
    struct shared_sender *sender = CONTAINER_OF(connect, struct shared_sender, connect);
    if (status != 0 || sender->down) {
        lose(sender);
        return;
    }
    const struct shared_links_options *options = &sender->shared->options;
    const struct shared_route *route = &sender->peer->route;
    const struct hello hello = {
        .version = HELLO_VERSION,
        .feature_level = FEATURE_LEVEL_SUPPORTED,
        .kind = HELLO_SHARED,
        .sender = options->self,
        .receiver = route->node,
        .members = route->process,
        .identity = options->process,
        .cluster = options->cluster,
        .group = name_slice(route->group),
    };
    replica_socket_options(&sender->stream.tcp);
    node_stream_as_client(&sender->stream, options->tls);
    hello_encode(&hello, &sender->writing);
    write_later(sender);
    if (!sender->down && node_stream_read_start(&sender->stream, on_alloc, on_read) != 0) {
        lose(sender);
    }
}

void shared_sender_start(struct shared_links *shared, struct shared_peer *peer)
{
    struct shared_sender *sender = peer->sender = mem_alloc(sizeof *sender);
    *sender = (struct shared_sender){.shared = shared, .peer = peer, .handles = 2};
    uv_tcp_init(shared->options.loop, &sender->stream.tcp);
    uv_timer_init(shared->options.loop, &sender->timer);
    sender->stream.tcp.data = sender->timer.data = sender;
    uv_timer_start(&sender->timer, on_timer, GREETING_TIMEOUT_MS, 0);
    if (dial_start(&sender->dial, &sender->connect, &sender->stream.tcp, peer->route.raft_host,
                   shared->options.log, on_connected) != 0) {
        lose(sender);
    }
}
