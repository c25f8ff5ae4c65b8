/* Limits the TLS handshakes that a loop has under way with one address.
 *
 * Handshakes that run side by side share the CPU and all end late. The peer counts its
 * authentication timeout from the accept, so it would close all connections of a large burst, and
 * of each retry too. A connection that waits here has no socket yet, so that timeout has not
 * begun. */
#include "common/net/conn_internal.h"

#include <stdlib.h>

/* The connections to one address that are in a handshake or wait for one. It exists while any of
 * them holds a handshake slot. */
struct conn_line {
    struct list in_pacer;
    struct host host;
    size_t slots_taken;
    /* Connections that wait for a handshake slot; empty unless all are taken. */
    struct list waiting;
};

void conn_pacer_init(struct conn_pacer *pacer)
{
    list_init(&pacer->lines);
}

static struct conn_line *line_to(struct conn_pacer *pacer, struct host host)
{
    LIST_FOREACH(at, &pacer->lines)
    {
        struct conn_line *line = CONTAINER_OF(at, struct conn_line, in_pacer);
        if (host_equals(line->host, host)) {
            return line;
        }
    }
    struct conn_line *line = mem_zalloc(sizeof *line);
    line->host = host;
    list_init(&line->waiting);
    list_append(&pacer->lines, &line->in_pacer);
    return line;
}

bool conn_pacer_enter(struct conn *conn, struct conn_pacer *pacer)
{
    if (pacer == NULL || conn->tls == NULL) {
        return true;
    }
    struct conn_line *line = conn->line = line_to(pacer, conn->peer);
    if (line->slots_taken == CONN_HANDSHAKES_MAX) {
        list_append(&line->waiting, &conn->awaiting_slot);
        return false;
    }
    line->slots_taken++;
    return true;
}

static struct conn *take_first(struct conn_line *line)
{
    struct list *first = line->waiting.next;
    list_remove(first);
    return CONTAINER_OF(first, struct conn, awaiting_slot);
}

void conn_pacer_leave(struct conn *conn)
{
    struct conn_line *line = conn->line;
    if (line == NULL) {
        return;
    }
    conn->line = NULL;
    if (list_linked(&conn->awaiting_slot)) {
        list_remove(&conn->awaiting_slot);
        return;
    }
    // If the address is unreachable, fail all waiting connections too. Otherwise each would wait
    // out its own connect timeout before its owner tries elsewhere.
    bool unreachable = !conn->open && conn->why == STATUS_CONNECT_FAILED;
    while (unreachable && !list_empty(&line->waiting)) {
        struct conn *waiter = take_first(line);
        waiter->line = NULL;
        conn_close(waiter, STATUS_CONNECT_FAILED);
    }
    if (!list_empty(&line->waiting)) {
        conn_dial_later(take_first(line));
    } else if (--line->slots_taken == 0) {
        list_remove(&line->in_pacer);
        free(line);
    }
}
