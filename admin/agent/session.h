/* A session pairs an application's connection for one broker group with the agent's own connection
 * to that group's master. Loop thread only.
 *
 *   DOWN ──► GREETING ──► OPEN ──► LEAVING
 *    ▲──────────┴──────────┴──────────┘ */
#ifndef ADMIN_AGENT_SESSION_H
#define ADMIN_AGENT_SESSION_H

#include "admin/agent/backlog.h"

enum session_state {
    SESSION_DOWN,
    /* The agent replays the client's heartbeat, so that the master learns the client's groups. */
    SESSION_GREETING,
    SESSION_OPEN,
    /* The master has changed, and the agent waits for the former master's last responses. */
    SESSION_LEAVING,
};

struct agent_session {
    struct list in_agent;
    struct agent_backlog backlog;
    bool encrypted;
    enum session_state state;
    struct conn *conn; /* The connection to `host`; NULL in SESSION_DOWN. */
    struct host host;
    uint64_t dial_ms;  /* The same host is not dialed again before this time. */
    uint64_t heard_ms; /* When the master last responded, or when the current state began. */
    /* The signed frames to replay to a new master: the client's last heartbeat, and its later
     * requests to leave groups. */
    struct buf greeting;
    size_t greeted;        /* How many bytes of `greeting` have been sent to the current master. */
    uint64_t heartbeat_ms; /* When the application last sent a heartbeat; 0 if it never did. */
    /* When rejoin_prompt() last tried to make the application send a heartbeat. */
    uint64_t prompted_ms;
    struct map calls; /* The master's requests that the application is to answer. */
    int32_t last_call;
};

/* The listener's context is a struct agent_group. */
void agent_session_accept(struct listener *listener);
/* May free the session. Returns true if the session's master is failing or slow. */
bool agent_session_tick(struct agent_session *session);
void agent_session_free(struct agent_session *session);

#endif
