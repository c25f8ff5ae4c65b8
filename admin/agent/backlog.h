/* The requests of one application's connection that have not ended. They leave in the order in
 * which they came, and return to their place if they are to be sent again. Loop thread only. */
#ifndef ADMIN_AGENT_BACKLOG_H
#define ADMIN_AGENT_BACKLOG_H

#include "admin/agent/groups.h"

enum { SPREAD_TOPICS_MAX = 32 };

/* Its requests leave with positive opaques. It must not move. */
struct agent_backlog {
    struct agent_group *group;
    struct conn *application; /* Borrowed; NULL once it has left. */
    struct conn *master;      /* Borrowed; NULL while nothing may be sent. */
    struct list waiting;
    struct list blocked; /* By the request ahead in their lane. */
    struct map sent;     /* By opaque. */
    struct map lanes;    /* The last request of each. */
    uint64_t arrivals;
    int32_t last_opaque;
    size_t held;        /* Bytes. */
    size_t pressing;    /* Those of them that are not polls, and so will soon be free. */
    size_t risky_count; /* Sent, and not freely repeatable. */
    uint64_t pause_ms;  /* Nothing is sent until then. */
    uint64_t served_ms; /* When a master last gave its verdict on a send. */
    size_t declined;    /* Bytes of the request that waits in the connection. */
    uint64_t failed_ms; /* When a master was last lost, or did not serve. */
    bool given_up;      /* A send has waited in vain, and no master has served since. */
    uint64_t scanned_ms;
    bool slow; /* By that scan, a response is overdue. */
    uint64_t warned_ms;
    /* Recent topics whose keys have homes in other groups, and whose queues so keep no order. */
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

/* From on_command. Copies the request. False: there is no room, and it will come again. */
bool backlog_add(struct agent_backlog *backlog, const struct command *request, struct slice frame);
/* Sends what may leave now. */
void backlog_flush(struct agent_backlog *backlog);
/* True if it says that the replica has no master, or is fenced. */
bool backlog_on_response(struct agent_backlog *backlog, const struct command *response);
/* `heard`: the master may have read what was sent. */
void backlog_on_master_lost(struct agent_backlog *backlog, bool heard);
void backlog_on_application_lost(struct agent_backlog *backlog);
/* Gives up what has waited too long. True if the master fails or is slow. */
bool backlog_tick(struct agent_backlog *backlog);

#endif
