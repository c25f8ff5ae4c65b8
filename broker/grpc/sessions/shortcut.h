/* A busy client's second connection to a broker group, straight to its leader (decision 0128).
 *
 * The client's link to this node's replica stays, with its registration and check-backs. That
 * replica says who leads. When it no longer names the same leader, the shortcut closes, and its
 * pending requests fail as on any lost connection. Gateway thread. */
#ifndef BROKER_GRPC_SESSIONS_SHORTCUT_H
#define BROKER_GRPC_SESSIONS_SHORTCUT_H

#include "broker/grpc/transport/call.h"

struct session_link;

enum shortcut_state {
    SHORTCUT_CLOSED,
    SHORTCUT_OPENING, /* No request waits for this: they use the other link meanwhile. */
    SHORTCUT_OPEN,
    SHORTCUT_CLOSING, /* It takes no more requests. */
};

/* Part of a session_link. Valid when zeroed. Times are monotonic. */
struct shortcut {
    enum shortcut_state state;
    struct list in_gateway; /* Linked unless it is closed. */
    struct link link;
    uint8_t leader_id;
    uint32_t awaited;   /* Its pending requests of PATH_SHORT_AWAITED. */
    uint32_t successes; /* Of requests that could take it, since `counted_ms`. */
    uint64_t counted_ms;
    /* Closed: when it may open. Open: when it counts as unused. Closing: when it stops waiting. */
    uint64_t due_ms;
};

/* Returns the link for a request to call->target by call->path, and sets call->took_shortcut. */
struct link *shortcut_begin_request(struct call *call);

enum shortcut_outcome { SHORTCUT_SUCCEEDED, SHORTCUT_REJECTED, SHORTCUT_UNAVAILABLE };

/* Call once after each shortcut_begin_request(), whichever link it returned. */
void shortcut_end_request(struct call *call, enum shortcut_outcome outcome);

/* Closes the link's shortcut at once, if it has one. */
void shortcut_close(struct session_link *own);

/* Closes the shortcuts that are unused or lead to a former leader. Returns the monotonic time of
 * the next check, or UINT64_MAX if no shortcut is left. */
uint64_t shortcuts_check(struct gateway *gateway);

#endif
