/* What all components of one group's mirror share: the connections to the source and the local
 * replica, the mirror's state in the log, and the problems to report. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_CONTEXT_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_CONTEXT_H

#include "broker/core/config/settings.h"
#include "broker/features/mirror/engine/links/call.h"
#include "common/remoting/body_json.h"
#include "common/remoting/mirror/mirror_protocol.h"

enum { RETRY_MS = 500, PROBLEM_TEXT_SIZE = 1280 };

/* The result of one step of a longer task. After a temporary error, a task reports a problem, waits
 * and tries again. TASK_FAILED is for errors that waiting cannot cure. */
enum task { TASK_WORKING, TASK_DONE, TASK_FAILED };

enum copy_part {
    PART_LEDGER,
    PART_SOURCE,
    PART_LIFE,
    PART_METADATA,
    PART_COPY,
    PART_BOUNDS,
    PART_CONTINUITY,
    PART_OFFSETS,
    PART_DROPPED,
    PART_FRONTS,
    PART_PENDING,
    PART_VERIFY,
    PART_CUTOVER,
    PART_ROUTE,
    PART_COUNT,
};

struct problem {
    char text[PROBLEM_TEXT_SIZE]; /* The text for the operator; empty if there is no problem. */
    uint64_t retry_ms;
    uint64_t logged_ms;
};

/* Schedules and counts the rounds of periodic work. With rounds_await(), other components can wait
 * for a round that begins after they asked. */
struct rounds {
    uint64_t begun;
    uint64_t completed;
    uint64_t wanted;
    uint64_t begun_ms;
    uint64_t due_ms;
};

/* A broker group that this node hosts, as the engine sees it. */
struct mirror_group {
    struct name name;
    struct host replica;
    size_t member_count;
    struct host members[MEMBERS_MAX]; /* The addresses at which the members serve clients. */
    size_t nameserver_count;
    /* The number of foreign nameservers, which follow the cluster's own in `nameservers`. */
    size_t foreign_nameserver_count;
    struct host nameservers[NAMESERVERS_MAX];
    /* The node presents its cluster key when it registers at a raftmq source's nameservers. */
    bool has_key;
};

struct context {
    const struct mirror_ports *ports;
    const struct mirror_group *group;
    uint64_t now_ms;
    bool again; /* Set if another step would make progress without waiting for an event. */
    bool apache;
    bool unthrottled; /* The rate limit is off, because clients are waiting for the cut-over. */
    enum mirror_phase phase;
    struct side home_side;
    struct peer home; /* The connection to this node's replica. */
    /* A second connection to the replica, so that messages delay no other request. */
    struct peer home_bulk;
    struct side source_side;
    struct peer master;
    struct peer master_bulk;
    /* The engine's notes: a JSON object with the state that must survive a failover. ledger.h
     * writes it to the group's log after each notes_changed(). */
    json_t *notes;
    uint64_t notes_version;
    uint64_t notes_written;
    /* When the engine sent the last request whose response showed that this node leads. */
    uint64_t confirmed_ms;
    struct problem problems[PART_COUNT];
    char failure[PROBLEM_TEXT_SIZE]; /* The reason for the last TASK_FAILED. */
};

/* Reports a problem to the operator, and makes that part of the engine back off for RETRY_MS. */
void problem_set(struct context *context, enum copy_part part, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Like problem_set(), with the text "cannot <what>" and the reason that the call failed. Resets the
 * call. */
void problem_of_call(struct context *context, enum copy_part part, struct call *call,
                     const char *what);
void problem_clear(struct context *context, enum copy_part part);
bool part_rests(const struct context *context, enum copy_part part);

/* Stores the reason in context->failure, and returns TASK_FAILED. */
enum task task_fail(struct context *context, const char *format, ...) PRINTF_LIKE(2, 3);

/* Sends the request if needed, and returns true once it has succeeded. A failure is reported as a
 * problem, and the request is retried after a backoff. */
bool request_succeeds(struct context *context, enum copy_part part, struct call *call,
                      struct peer *peer, struct draft *draft, const char *what);

void notes_changed(struct context *context);
static inline bool notes_are_written(const struct context *context)
{
    return context->notes_written == context->notes_version;
}

/* Begins a round and returns true, if one was requested or is due. A due_ms of UINT64_MAX is never
 * due. */
bool rounds_begin(struct context *context, struct rounds *rounds);
/* Completes the current round. The next is due after period_ms, or later if this one was slow. */
void rounds_end(struct context *context, struct rounds *rounds, uint64_t period_ms);
/* Waits for a fresh round. If *ticket is 0, it requests one. Once that round has completed, it
 * resets *ticket to 0 and returns true. */
bool rounds_await(struct context *context, struct rounds *rounds, uint64_t *ticket);

/* Returns the text before the first separator, and removes it and the separator from *rest. */
struct slice text_split(struct slice *rest, char separator);
/* Replaces all but printable ASCII with '?'. Use it on texts that include data from the source. */
void text_make_printable(char *text);
void json_append(const json_t *json, struct buf *out);

#endif
