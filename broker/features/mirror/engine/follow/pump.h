/* A pump keeps one standby member's copy of the source's log up to date from a feed, which is the
 * source or another member's copy (broker/features/mirror/requests/standby_wire.h). It has one
 * request in flight at a time. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_PUMP_H
#define BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_PUMP_H

#include "broker/features/mirror/engine/links/context.h"
#include "broker/features/mirror/requests/standby_wire.h"

/* What is known of the source, shared by the members that read it in turn. A zeroed struct is
 * valid. */
struct upstream {
    uint64_t begun; /* How many reads of the source's log have begun. */
    /* The number of the last read that brought a copy to the end of the source's log. */
    uint64_t caught_up;
    uint64_t due_ms;
    uint64_t bytes;
    bool heard;
    struct log_piece piece; /* The header of the source's latest response. */
    /* Whether the source's log continues a complete copy. After FOLLOW_FOREIGN or FOLLOW_DIVERGED,
     * only FOLLOW_CONTINUES changes this, because retention may have deleted the evidence. */
    enum follow_verdict verdict;
};

struct feed {
    struct peer *peer;         /* The peer to read from; NULL if there is none at the moment. */
    struct upstream *upstream; /* The source's state; NULL if `peer` is another member. */
    uint64_t last;             /* The entry at which to stop; 0 means no limit. */
    int64_t rate;              /* Bytes a second; 0: no limit. */
    bool seeds;                /* The member may get a whole new copy from this feed. */
};

enum pump_state { PUMP_IDLE, PUMP_ASKING, PUMP_READING, PUMP_IMAGING, PUMP_PUTTING };
enum pump_sight { SIGHT_UNASKED, SIGHT_KNOWN, SIGHT_FAILED };

/* The struct must not move in memory. */
struct pump {
    uint64_t id; /* The member's node id; 0 for this node's own member until it has responded. */
    bool voter;
    bool own;
    struct peer peer;
    enum pump_sight sight;
    uint64_t rejected_ms; /* When the last write to the member's copy failed; 0 if it succeeded. */
    struct copy_state copy; /* The last known state of the member's copy. */
    /* Not NULL while the data being read or written comes from the source. */
    struct upstream *upstream;
    json_t *roster; /* The group's membership, from the last response to STANDBY_STATE. */
    /* The current error for the operator; empty if there is none. */
    char problem[2 * CALL_WHY_SIZE];
    /* The audit and the cut-over use `errand` and `errand_ms` for their own requests. */
    struct call errand;
    uint64_t errand_ms;
    /* private from here */
    enum pump_state state;
    struct call call;
    /* The running call began before pump_refresh(), so its result is too old to count. */
    bool outdated;
    bool wants_seed;
    /* The new copy's log has reached the feed's end, so a piece of the store image comes next. */
    bool log_level;
    uint64_t asked_ms;
    uint64_t retry_ms;
    uint64_t image;
    uint64_t offset;
    uint64_t read_number;
    int64_t rate;
};

void pump_close(struct pump *pump);
/* Advances the member's copy. `term` is the current term of this node's own replica. */
void pump_step(struct pump *pump, struct context *context, uint64_t term, const struct feed *feed);
/* Cancels the pump's read of the source, which may never respond. */
void pump_leave_source(struct pump *pump, struct context *context);
/* Marks the state of the member's copy as unknown, so that the pump requests it again. */
void pump_refresh(struct pump *pump);

/* Sends `action` to the member in pump->errand, if that call is idle. Returns true once the call is
 * done; if it succeeded, *copy and *text hold the response. The caller resets the call. */
bool pump_errand(struct pump *pump, enum standby_action action, struct copy_state *copy,
                 struct slice *text);

static inline bool pump_holds(const struct pump *pump)
{
    return pump->sight == SIGHT_KNOWN && pump->copy.stage != COPY_NONE;
}

#endif
