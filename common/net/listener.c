#include "common/net/listener.h"

#include "common/net/listen_socket.h"

#include <unistd.h>

enum { BACKLOG = 1024 };

static void on_connection(uv_stream_t *stream, int result);
static void on_closed(uv_handle_t *handle);

enum status listener_open(struct listener *listener, uv_loop_t *loop, struct host host,
                          void (*on_pending)(struct listener *), void *context)
{
    *listener = (struct listener){.on_pending = on_pending, .context = context};
    // All that can fail is done on the bare descriptor, as a libuv handle cannot be undone at once.
    int descriptor = listen_socket(host, BACKLOG, &listener->port);
    if (descriptor < 0) {
        return STATUS_IO;
    }
    listener->tcp.data = listener;
    ASSERT(uv_tcp_init(loop, &listener->tcp) == 0);
    ASSERT(uv_tcp_open(&listener->tcp, descriptor) == 0);
    ASSERT(uv_listen((uv_stream_t *)&listener->tcp, BACKLOG, on_connection) == 0);
    return STATUS_OK;
}

bool listener_can_open(struct host host)
{
    uint32_t port;
    int descriptor = listen_socket(host, 1, &port);
    if (descriptor >= 0) {
        close(descriptor);
    }
    return descriptor >= 0;
}

static void on_connection(uv_stream_t *stream, int result)
{
    struct listener *listener = stream->data;
    if (result == 0) {
        listener->on_pending(listener);
    }
}

void listener_close(struct listener *listener)
{
    if (!uv_is_closing((uv_handle_t *)&listener->tcp)) {
        uv_close((uv_handle_t *)&listener->tcp, on_closed);
    }
}

static void on_closed(uv_handle_t *handle)
{
    (void)handle; // The owner frees the struct once the loop has run.
}
