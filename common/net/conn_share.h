/* The resources that the accepted connections of one loop share, divided so that no connection can
 * starve the others.
 *
 * - Time. One loop iteration serves requests for a few milliseconds. Connections with more requests
 *   wait, and the one that has been served least goes first, or the one with the shortest backlog.
 *   TLS handshakes get as much time again (conn_turns.c).
 * - Memory. Large unfinished frames and unread output each have a budget (conn_memory.c).
 * - Logins. A user with many failed logins from an address is served slowly from there.
 *
 * Loop thread only. */
#ifndef COMMON_NET_CONN_SHARE_H
#define COMMON_NET_CONN_SHARE_H

#include "common/base/heap.h"
#include "common/base/security/login_throttle.h"
#include "common/net/conn.h"

enum {
    CONN_SMALL_SIZE = 64 * 1024, /* Bytes each way that a connection may hold outside the budget. */
    CONN_SHARE_MEMORY_MIN = 64 * 1024 * 1024,
};

/* All fields are private. The struct needs no closing, and may be freed after its last connection's
 * on_close. */
struct conn_share {
    size_t count;
    /* The scheduler of the loop's time; NULL while there are no connections. */
    struct conn_turns *turns;
    bool (*is_urgent)(int32_t code);
    size_t input_max;
    size_t input_reserved;
    struct heap input_waiting; /* Connections that wait for input memory, smallest frame first. */
    uint64_t input_sequence;
    size_t output_max;
    size_t output_held;
    struct login_throttle logins;
};

/* `memory` is in bytes, for input and output together; at least CONN_SHARE_MEMORY_MIN is used. */
void conn_share_init(struct conn_share *share, size_t memory);

/* Lets connections with a short backlog overtake the others, and names the requests that add
 * nothing to a backlog. `is_urgent` also gets FRAME_CODE_UNKNOWN. Call this before the first
 * connection. */
void conn_share_prefer(struct conn_share *share, bool (*is_urgent)(int32_t code));

/* conn_close() for one of many connections. It takes no more input from now on, but may be closed
 * only in a later loop iteration. */
void conn_close_in_turn(struct conn *conn, enum status why);

/* Marks the peer as a node. A node acts for many clients, so it gets more of the loop's time and is
 * exempt from the memory budgets. */
void conn_set_trusted(struct conn *conn, bool trusted);

/* Whether the output budget can hold a response of `size` bytes. Always true for a connection
 * without a conn_share. */
bool conn_out_affordable(const struct conn *conn, size_t size);

/* Call from on_command of an accepted connection: leaves this frame unread, and takes no more
 * input, not even the end of the stream, until conn_release_input(). Calling conn_release_input()
 * is harmless if no frame was declined. */
void conn_decline_frame(struct conn *conn, struct slice frame);
void conn_release_input(struct conn *conn);

/* Sets the IPv4 address whose failed logins count for this connection. The default is the peer's
 * address. */
void conn_set_origin(struct conn *conn, uint32_t address);
void conn_note_failed_login(struct conn *conn, const struct command *request);

#endif
