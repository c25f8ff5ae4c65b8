/* The memory budgets for partly received frames and for output that peers have not read.
 *
 * A large frame reserves its whole size, so every frame that is being read can finish; its buffer
 * still grows only with the bytes that arrive. When a budget is in demand, connections that hold
 * part of it without making progress are closed. */
#include "common/net/conn_internal.h"

#include <inttypes.h>

enum {
    FRAME_TIMEOUT_MS = 60000,
    /* The time to receive a frame while others wait for memory; below the 3 s after which clients
     * give up a send. */
    CONTENDED_FRAME_TIMEOUT_MS = 2000,
    CONTENDED_OUTPUT_TIMEOUT_MS = 5000,
    /* Only responses up to this size may use the last quarter of the output budget. */
    USUAL_RESPONSE_MAX = 512 * 1024,
    ROOMY_CONNECTIONS_MAX = 64,
};

static void grant(struct conn *conn, size_t frame_size)
{
    conn->share->input_reserved += frame_size;
    conn->reserved = frame_size;
    conn->reserved_ms = uv_now(conn->tcp.loop);
    conn_arm_timer(conn);
}

/* Grants memory to waiting frames, the smallest first, so that the largest cannot keep ordinary
 * messages out. */
static void grant_waiting(struct conn_share *share)
{
    struct heap_node *first;
    while ((first = heap_first(&share->input_waiting)) != NULL &&
           share->input_reserved + first->due <= share->input_max) {
        struct conn *conn = CONTAINER_OF(first, struct conn, in_line);
        ASSERT(conn->input == CONN_AWAITS_MEMORY);
        heap_remove(&share->input_waiting, first);
        conn_move_input(conn, CONN_FLOWING);
        grant(conn, first->due);
        conn_resume_later(conn);
    }
}

bool conn_input_reserve(struct conn *conn, size_t frame_size)
{
    struct conn_share *share = conn->share;
    // Unauthenticated connections have their own budget (conn_gate.c), so that they cannot delay
    // users.
    if (share == NULL || conn->gate != NULL || conn->trusted || conn->reserved > 0) {
        return true;
    }
    ASSERT(conn->input == CONN_FLOWING && frame_size <= share->input_max);
    const struct heap_node *first = heap_first(&share->input_waiting);
    if ((first == NULL || frame_size < first->due) &&
        share->input_reserved + frame_size <= share->input_max) {
        grant(conn, frame_size);
        return true;
    }
    conn_move_input(conn, CONN_AWAITS_MEMORY);
    heap_put(&share->input_waiting, &conn->in_line, frame_size, share->input_sequence++);
    return false;
}

void conn_input_release(struct conn *conn)
{
    struct conn_share *share = conn->share;
    if (conn->input == CONN_AWAITS_MEMORY) {
        heap_remove(&share->input_waiting, &conn->in_line);
        conn_move_input(conn, CONN_FLOWING);
    }
    if (conn->reserved > 0) {
        share->input_reserved -= conn->reserved;
        conn->reserved = 0;
        grant_waiting(share);
    }
}

void conn_output_count(struct conn *conn)
{
    if (conn->share == NULL) {
        return;
    }
    size_t size = conn->closing || conn->trusted ? 0 : conn_out_size(conn);
    size_t held = size > CONN_SMALL_SIZE ? size : 0;
    conn->share->output_held = conn->share->output_held - conn->output_held + held;
    conn->output_held = held;
}

bool conn_output_crowded(const struct conn *conn)
{
    return conn->output_held > 0 && conn->share->output_held > conn->share->output_max / 2;
}

bool conn_out_affordable(const struct conn *conn, size_t size)
{
    const struct conn_share *share = conn->share;
    if (share == NULL || conn->trusted || size <= CONN_SMALL_SIZE) {
        return true;
    }
    size_t limit = size <= USUAL_RESPONSE_MAX ? share->output_max : share->output_max / 4 * 3;
    return share->output_held + size <= limit;
}

bool conn_may_keep_buffers(const struct conn *conn)
{
    return conn->share == NULL || conn->trusted || conn->share->count <= ROOMY_CONNECTIONS_MAX;
}

bool conn_holds_budget(const struct conn *conn)
{
    return conn->reserved > 0 || conn->output_held > 0;
}

void conn_check_budget(struct conn *conn)
{
    uint64_t now = uv_now(conn->tcp.loop);
    if (conn->reserved > 0) {
        bool contended = conn->share->input_waiting.count > 0;
        uint64_t timeout_ms = contended ? CONTENDED_FRAME_TIMEOUT_MS : FRAME_TIMEOUT_MS;
        if (conn->in.size < conn->reserved && now - conn->reserved_ms >= timeout_ms) {
            log_warn(conn->log, "connection closed: a frame did not arrive in time",
                     CONN_PEER_FORMAT " size=%zu received=%zu timeout_ms=%" PRIu64,
                     CONN_PEER_ARGS(conn), conn->reserved, conn->in.size, timeout_ms);
            conn_close(conn, STATUS_TIMED_OUT);
            return;
        }
    }
    if (conn->wrote && conn_output_crowded(conn) &&
        now - conn->wrote_ms >= CONTENDED_OUTPUT_TIMEOUT_MS) {
        log_warn(conn->log, "connection closed: the peer reads too slowly",
                 CONN_PEER_FORMAT " waiting=%zu all_waiting=%zu", CONN_PEER_ARGS(conn),
                 conn->output_held, conn->share->output_held);
        conn_close(conn, STATUS_OVERLOADED);
    }
}
