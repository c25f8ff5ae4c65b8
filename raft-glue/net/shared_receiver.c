/* Reads notes from the shared connections that other processes have opened to this one. */
#include "raft-glue/net/shared_links_internal.h"

#include <stdlib.h>

struct receiver {
    struct list link;
    struct shared_links *shared;
    uint64_t process;
    struct node_stream stream;
    uv_write_t write;
    uint8_t welcome[HELLO_ANSWER_SIZE];
    size_t buffered;
    uint8_t buffer[SHARED_READ_SIZE];
};

static void on_closed(uv_handle_t *handle)
{
    struct receiver *receiver = handle->data;
    node_stream_release(&receiver->stream);
    free(receiver);
}

static void close_receiver(struct receiver *receiver)
{
    if (list_linked(&receiver->link)) {
        list_remove(&receiver->link);
        uv_close((uv_handle_t *)&receiver->stream.tcp, on_closed);
    }
}

void shared_receivers_close(struct shared_links *shared)
{
    LIST_FOREACH(at, &shared->receivers)
    {
        close_receiver(CONTAINER_OF(at, struct receiver, link));
    }
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    (void)suggested;
    struct receiver *receiver = handle->data;
    *buf = uv_buf_init((char *)receiver->buffer + receiver->buffered,
                       (unsigned)(sizeof receiver->buffer - receiver->buffered));
}

static void on_read(uv_stream_t *stream, ssize_t size, const uv_buf_t *buf)
{
    (void)buf;
    struct receiver *receiver = stream->data;
    if (size < 0) {
        close_receiver(receiver);
        return;
    }
    struct slice rest = slice_of(receiver->buffer, receiver->buffered + (size_t)size);
    for (; rest.size >= WIRE_HEADER_SIZE; rest = slice_from(rest, WIRE_HEADER_SIZE)) {
        struct wire_header header;
        if (wire_header_decode(rest, &header) != STATUS_OK ||
            (header.note.type != NOTE_REPEAT && header.note.type != NOTE_REPORT)) {
            log_warn(receiver->shared->options.log, "closed a shared link with corrupt messages",
                     "%s", "");
            close_receiver(receiver);
            return;
        }
        shared_links_receive(receiver->shared, &header.note);
    }
    memmove(receiver->buffer, rest.data, rest.size);
    receiver->buffered = rest.size;
}

static void on_welcomed(uv_write_t *write, int status)
{
    if (status != 0) {
        close_receiver(CONTAINER_OF(write, struct receiver, write));
    }
}

/* Closes an older connection from the same process, and the oldest of all if there are too many. */
static void make_room(struct shared_links *shared, uint64_t process)
{
    size_t count = 0;
    LIST_FOREACH(at, &shared->receivers)
    {
        struct receiver *receiver = CONTAINER_OF(at, struct receiver, link);
        if (receiver->process == process) {
            close_receiver(receiver);
        } else {
            count++;
        }
    }
    if (count == SHARED_PEERS_MAX) {
        close_receiver(CONTAINER_OF(shared->receivers.next, struct receiver, link));
    }
}

void shared_receiver_start(struct shared_links *shared, struct moved_stream stream,
                           uint64_t process)
{
    make_room(shared, process);
    struct receiver *receiver = mem_zalloc(sizeof *receiver);
    receiver->shared = shared;
    receiver->process = process;
    list_append(&shared->receivers, &receiver->link);
    uv_tcp_init(shared->options.loop, &receiver->stream.tcp);
    receiver->stream.tcp.data = receiver;
    hello_answer_encode(HELLO_WELCOME, receiver->welcome);
    uv_buf_t buf = uv_buf_init((char *)receiver->welcome, sizeof receiver->welcome);
    if (node_stream_move_in(&receiver->stream, stream) != 0 ||
        node_stream_write(&receiver->write, &receiver->stream, &buf, 1, on_welcomed) != 0 ||
        node_stream_read_start(&receiver->stream, on_alloc, on_read) != 0) {
        close_receiver(receiver);
    }
}
