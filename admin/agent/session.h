/* An application's connection to a broker group, and the connection to the master that stands for
 * it. Loop thread only.
 *
 *   DOWN ──► GREETING ──► OPEN ──► LEAVING
 *    ▲──────────┴──────────┴──────────┘ */
#ifndef ADMIN_AGENT_SESSION_H
#define ADMIN_AGENT_SESSION_H

#include "admin/agent/backlog.h"

enum session_state {
    SESSION_DOWN,
    SESSION_GREETING, /* The master learns of the client's groups. */
    SESSION_OPEN,
    SESSION_LEAVING, /* A former master may still respond. */
};

struct agent_session {
    struct list in_agent;
    struct agent_backlog backlog;
    bool encrypted;
    enum session_state state;
    struct conn *conn; /* To `host`, unless it is down. */
    struct host host;
    uint64_t dial_ms;  /* That host is not dialed again before. */
    uint64_t heard_ms; /* Its last frame, or when the state began. */
    /* The signed frames of the last heartbeat, and of the groups left since. */
    struct buf greeting;
    size_t greeted;        /* Bytes of it. */
    uint64_t heartbeat_ms; /* 0: there has been none. */
    uint64_t prompted_ms;  /* For one (rejoin.h). */
    struct map calls;      /* The master's requests that the application is to answer. */
    int32_t last_call;
};

/* The listener's context is a struct agent_group. */
void agent_session_accept(struct listener *listener);
/* May free it. True if its master fails or is slow. */
bool agent_session_tick(struct agent_session *session);
void agent_session_free(struct agent_session *session);

#endif
