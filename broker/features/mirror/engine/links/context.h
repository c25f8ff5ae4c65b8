/* What all parts of one group's mirror share: its two sides, its state in the log, and its
 * problems. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_CONTEXT_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_CONTEXT_H

#include "broker/core/config/settings.h"
#include "broker/features/mirror/engine/links/call.h"
#include "common/remoting/body_json.h"
#include "common/remoting/mirror/mirror_protocol.h"

enum { RETRY_MS = 500, PROBLEM_TEXT_SIZE = 1280 };

/* The result of one step of a longer task. A task that meets an error reports a problem, waits, and
 * tries again. TASK_FAILED is for what waiting cannot cure. */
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
    char text[PROBLEM_TEXT_SIZE]; /* Empty: none. */
    uint64_t retry_ms;
    uint64_t logged_ms;
};

/* Work that repeats. Others can ask for a round that begins after they asked. */
struct rounds {
    uint64_t begun;
    uint64_t completed;
    uint64_t wanted;
    uint64_t begun_ms;
    uint64_t due_ms;
};

/* The group on this node. */
struct mirror_group {
    struct name name;
    struct host replica;
    size_t member_count;
    struct host members[MEMBERS_MAX]; /* Client addresses. */
    size_t nameserver_count;
    size_t foreign_nameserver_count; /* They follow the others. */
    struct host nameservers[NAMESERVERS_MAX];
    bool has_key; /* It registers at a raftmq source's nameservers with the cluster key. */
};

struct context {
    const struct mirror_ports *ports;
    const struct mirror_group *group;
    uint64_t now_ms;
    bool again; /* Another turn would make progress without an event. */
    bool apache;
    bool unthrottled; /* Clients are waiting for the cut-over. */
    enum mirror_phase phase;
    struct side home_side;
    struct peer home;      /* This node's replica, */
    struct peer home_bulk; /* and again, so that messages delay no other request. */
    struct side source_side;
    struct peer master;
    struct peer master_bulk;
    /* What the engine keeps in the log. ledger.h writes it after each notes_changed(). */
    json_t *notes;
    uint64_t notes_version;
    uint64_t notes_written;
    uint64_t confirmed_ms; /* When a request was sent that showed this node to lead. */
    struct problem problems[PART_COUNT];
    char failure[PROBLEM_TEXT_SIZE]; /* Of the last TASK_FAILED. */
};

/* Shows the problem to the operator, and makes the part rest for RETRY_MS. */
void problem_set(struct context *context, enum copy_part part, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* The same for a failed call, which it resets. */
void problem_of_call(struct context *context, enum copy_part part, struct call *call,
                     const char *what);
void problem_clear(struct context *context, enum copy_part part);
bool part_rests(const struct context *context, enum copy_part part);

/* Keeps the reason, and returns TASK_FAILED. */
enum task task_fail(struct context *context, const char *format, ...) PRINTF_LIKE(2, 3);

/* Whether the task's request has succeeded. A failure becomes a problem, and is repeated later. */
bool request_succeeds(struct context *context, enum copy_part part, struct call *call,
                      struct peer *peer, struct draft *draft, const char *what);

void notes_changed(struct context *context);
static inline bool notes_are_written(const struct context *context)
{
    return context->notes_written == context->notes_version;
}

/* True, and a round begins, if one is wanted or due. A due_ms of UINT64_MAX is never due. */
bool rounds_begin(struct context *context, struct rounds *rounds);
/* The next one is due after period_ms, or later if this one was slow. */
void rounds_end(struct context *context, struct rounds *rounds, uint64_t period_ms);
/* With *ticket 0, asks for a round. True, with *ticket 0 again, once that has been completed. */
bool rounds_await(struct context *context, struct rounds *rounds, uint64_t *ticket);

/* Takes the text before the first separator off *rest, and the separator. */
struct slice text_split(struct slice *rest, char separator);
/* For a text that the source chose a part of. */
void text_make_printable(char *text);
void json_append(const json_t *json, struct buf *out);

#endif
