/* What the accepted connections of one loop share, so that none can take it from the others.
 *
 * - Time. One loop iteration serves requests for a few milliseconds. Connections with more wait,
 *   and the one that has been served least goes first (conn_turns.c).
 * - Memory. Large unfinished frames and unread output each have a budget (conn_memory.c).
 * - Logins. Connections from an address with many failed logins are served slowly.
 *
 * Loop thread only. */
#ifndef COMMON_NET_CONN_SHARE_H
#define COMMON_NET_CONN_SHARE_H

#include "common/base/heap.h"
#include "common/base/login_throttle.h"
#include "common/net/conn.h"

enum {
    CONN_SMALL_SIZE = 64 * 1024, /* Bytes each way that a connection may hold outside the budget. */
    CONN_SHARE_MEMORY_MIN = 64 * 1024 * 1024,
};

/* All fields are private. It needs no closing, and may be freed after the last on_close. */
struct conn_share {
    size_t count;
    struct conn_turns *turns; /* While there are connections. */
    size_t input_max;
    size_t input_reserved;
    struct heap input_waiting; /* By frame size. */
    uint64_t input_sequence;
    size_t output_max;
    size_t output_held;
    struct login_throttle logins;
};

/* `memory` is in bytes, for input and output together; at least CONN_SHARE_MEMORY_MIN is used. */
void conn_share_init(struct conn_share *share, size_t memory);

/* The peer is a node, which speaks for many clients: it gets more time, and needs no budget. */
void conn_set_trusted(struct conn *conn, bool trusted);

/* Whether the budget has room for a response of `size` bytes. True without a share. */
bool conn_out_affordable(const struct conn *conn, size_t size);

/* From on_command of an accepted connection: leave this frame unread, and take no more input, not
 * even its end, until conn_release_input(). That is harmless if no frame was declined. */
void conn_decline_frame(struct conn *conn, struct slice frame);
void conn_release_input(struct conn *conn);

/* The IPv4 address whose failed logins count for this connection; at first its peer's. */
void conn_set_origin(struct conn *conn, uint32_t address);
void conn_note_failed_login(struct conn *conn);

#endif
