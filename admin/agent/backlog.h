/* The backlog holds the unfinished requests of one application connection. Requests are sent in
 * order of arrival, and return to their place in that order if they must be sent again. A lane is a
 * set of requests that must take effect in order, such as the sends to one queue. Loop thread
 * only. */
#ifndef ADMIN_AGENT_BACKLOG_H
#define ADMIN_AGENT_BACKLOG_H

#include "admin/agent/groups.h"

enum { SPREAD_TOPICS_MAX = 32 };

/* A backlog sends its requests with positive opaques (request ids). The struct must not move. */
struct agent_backlog {
    struct agent_group *group;
    struct conn *application; /* Borrowed; NULL once the application has disconnected. */
    struct conn *master;      /* Borrowed; NULL while nothing may be sent. */
    struct list waiting;
    /* Requests that must wait for an earlier request of their lane (see conduct.h). */
    struct list blocked;
    struct map sent;  /* Requests that await the master's response, by opaque. */
    struct map lanes; /* The last request of each lane, by the lane's id. */
    uint64_t arrivals;
    int32_t last_opaque;
    size_t held;     /* The memory of all requests in the backlog, in bytes. */
    size_t pressing; /* The bytes of `held` that are not long polls, and so will soon be freed. */
    size_t risky_count; /* The number of sent requests that are not REPEAT_FREELY. */
    uint64_t pause_ms;  /* No request is sent before this time. */
    uint64_t served_ms; /* When a master last gave a final response to a send. */
    /* The size in bytes of the request that was left unread in the connection for lack of
     * memory. */
    size_t declined;
    uint64_t failed_ms; /* When the master was last lost, or last failed to serve a request. */
    /* A send has timed out waiting for a master, and no master has served a request since. */
    bool given_up;
    uint64_t scanned_ms;
    bool slow; /* The last scan of the sent requests found an overdue response. */
    uint64_t warned_ms;
    /* Hashes of recent topics whose idempotency keys are homed in other broker groups. Keyed sends
     * to these topics are not kept in order. */
    uint64_t spread_topics[SPREAD_TOPICS_MAX];
    size_t spread_count;
    struct buf scratch;
};

void backlog_init(struct agent_backlog *backlog, struct agent_group *group,
                  struct conn *application);
void backlog_close(struct agent_backlog *backlog);

static inline bool backlog_empty(const struct agent_backlog *backlog)
{
    return backlog->held == 0;
}

/* Call from on_command. Copies the request. Returns false if memory is short; the connection then
 * delivers the request again later. */
bool backlog_add(struct agent_backlog *backlog, const struct command *request, struct slice frame);
/* Sends the waiting requests that may go to the master now. */
void backlog_flush(struct agent_backlog *backlog);
/* Returns true if the response says that the replica has no master, or is fenced by a cut-over. */
bool backlog_on_response(struct agent_backlog *backlog, const struct command *response);
/* `heard` is true if the master may have read the requests that were sent to it. */
void backlog_on_master_lost(struct agent_backlog *backlog, bool heard);
void backlog_on_application_lost(struct agent_backlog *backlog);
/* Fails the requests that have waited too long. Returns true if the master is failing or slow. */
bool backlog_tick(struct agent_backlog *backlog);

#endif
