/* Keeps one member's copy level with a feed: the source, or another member's copy
 * (broker/features/mirror/requests/standby_wire.h). One request is under way at a time. Engine
 * thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_PUMP_H
#define BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_PUMP_H

#include "broker/features/mirror/engine/links/context.h"
#include "broker/features/mirror/requests/standby_wire.h"

/* The source, across the pumps that read it in turn. Valid when zeroed. */
struct upstream {
    uint64_t begun;     /* Reads of the log. */
    uint64_t caught_up; /* The last of them that has brought a copy to the log's end. */
    uint64_t due_ms;
    uint64_t bytes;
    bool heard;
    struct log_piece piece; /* The latest. */
    /* What the source has said of a whole copy. After FOLLOW_FOREIGN or FOLLOW_DIVERGED, only
     * FOLLOW_CONTINUES counts: retention may have taken the proof. */
    enum follow_verdict verdict;
};

struct feed {
    struct peer *peer;         /* NULL: there is none now. */
    struct upstream *upstream; /* NULL: it is a member. */
    uint64_t last;             /* The entry at which to stop; 0: none. */
    int64_t rate;              /* Bytes a second; 0: no limit. */
    bool seeds;                /* It may give a new copy. */
};

enum pump_state { PUMP_IDLE, PUMP_ASKING, PUMP_READING, PUMP_IMAGING, PUMP_PUTTING };
enum pump_sight { SIGHT_UNASKED, SIGHT_KNOWN, SIGHT_FAILED };

/* It must not move. */
struct pump {
    uint64_t id; /* 0: the engine's own member, until it has responded. */
    bool voter;
    bool own;
    struct peer peer;
    enum pump_sight sight;
    uint64_t rejected_ms;            /* When its last change failed; 0: it did not. */
    struct copy_state copy;          /* The last that was known. */
    struct upstream *upstream;       /* Not NULL while what it reads or puts is the source's. */
    json_t *roster;                  /* Of the last STANDBY_STATE. */
    char problem[2 * CALL_WHY_SIZE]; /* Empty: none. */
    struct call errand;              /* These two are free for other requests. */
    uint64_t errand_ms;
    /* private from here */
    enum pump_state state;
    struct call call;
    bool outdated; /* What it learns from the call under way is not fresh enough. */
    bool wants_seed;
    bool log_level; /* The seed's log has reached the feed's end, so the image has a turn. */
    uint64_t asked_ms;
    uint64_t retry_ms;
    uint64_t image;
    uint64_t offset;
    uint64_t read_number;
    int64_t rate;
};

void pump_close(struct pump *pump);
/* `term`: that of the engine's own member. */
void pump_step(struct pump *pump, struct context *context, uint64_t term, const struct feed *feed);
/* Gives up a read of the source, which may be silent. */
void pump_leave_source(struct pump *pump, struct context *context);
/* Forgets what it knows, and asks again. */
void pump_refresh(struct pump *pump);

/* Sends pump->errand if it is idle. True once it is done; `copy` and *text are then its response,
 * unless the call is not OK. The caller resets it. */
bool pump_errand(struct pump *pump, enum standby_action action, struct copy_state *copy,
                 struct slice *text);

static inline bool pump_holds(const struct pump *pump)
{
    return pump->sight == SIGHT_KNOWN && pump->copy.stage != COPY_NONE;
}

#endif
