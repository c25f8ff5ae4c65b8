/* The gate limits the connections that have not authenticated yet. A first request may be a large
 * send, so large frames share a budget instead of being rejected. */
#include "common/net/conn_internal.h"

enum { SMALL_SIZE_MAX = 64 * 1024, LARGE_TOTAL_MAX = 64 * 1024 * 1024 };

void conn_gate_init(struct conn_gate *gate, size_t count_max)
{
    *gate = (struct conn_gate){.count_max = count_max};
    list_init(&gate->waiting);
    list_init(&gate->large);
}

static void close_oldest(struct conn_gate *gate)
{
    enum { LOG_PERIOD_MS = 10000 };
    struct conn *oldest = CONTAINER_OF(gate->waiting.next, struct conn, in_gate);
    uint64_t now = uv_now(oldest->tcp.loop);
    if (now >= gate->log_due_ms) {
        gate->log_due_ms = now + LOG_PERIOD_MS;
        log_warn(oldest->log, "too many connections wait to be admitted, closing the oldest",
                 CONN_PEER_FORMAT " limit=%zu", CONN_PEER_ARGS(oldest), gate->count_max);
    }
    conn_close(oldest, STATUS_LIMIT);
}

void conn_gate_enter(struct conn *conn, struct conn_gate *gate)
{
    if (gate == NULL || gate == conn->gate || conn->closing) {
        return;
    }
    conn_admit(conn);
    conn->gate = gate;
    conn->accepted_ms = uv_now(conn->tcp.loop);
    list_append(&gate->waiting, &conn->in_gate);
    if (++gate->count > gate->count_max) {
        close_oldest(gate);
    }
}

void conn_admit(struct conn *conn)
{
    if (conn->gate != NULL) {
        conn->gate->count--;
        conn->gate = NULL;
        list_remove(&conn->in_gate);
        list_remove(&conn->in_large);
    }
}

void conn_gate_expire(struct conn_gate *gate, uint64_t timeout_ms)
{
    LIST_FOREACH(at, &gate->waiting)
    {
        struct conn *conn = CONTAINER_OF(at, struct conn, in_gate);
        if (uv_now(conn->tcp.loop) - conn->accepted_ms < timeout_ms) {
            return;
        }
        conn_close(conn, STATUS_TIMED_OUT);
    }
}

static size_t buffer_size(const struct conn *conn)
{
    return conn->in.capacity + conn->encrypted.capacity + conn->out.capacity +
           conn->in_write.capacity;
}

void conn_gate_charge(struct conn *conn)
{
    struct conn_gate *gate = conn->gate;
    size_t total = 0;
    if (gate == NULL || buffer_size(conn) <= SMALL_SIZE_MAX) {
        return;
    }
    if (!list_linked(&conn->in_large)) {
        list_append(&gate->large, &conn->in_large);
    }
    LIST_FOREACH(at, &gate->large)
    {
        size_t size = buffer_size(CONTAINER_OF(at, struct conn, in_large));
        if (size > SMALL_SIZE_MAX) {
            total += size;
        } else {
            list_remove(at);
        }
    }
    while (total > LARGE_TOTAL_MAX) {
        struct conn *oldest = CONTAINER_OF(gate->large.next, struct conn, in_large);
        total -= buffer_size(oldest);
        conn_close(oldest, STATUS_LIMIT);
    }
}
