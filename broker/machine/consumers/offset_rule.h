/* What a commit or a reset does to a consumer group's offset in one queue; see
 * docs/reference/offsets.md. Apply decides by this rule, and the leader uses it to see which
 * commits need no entry. Pure; any thread. */
#ifndef BROKER_MACHINE_CONSUMERS_OFFSET_RULE_H
#define BROKER_MACHINE_CONSUMERS_OFFSET_RULE_H

#include "broker/machine/operations/operation_table.h"
#include "broker/machine/state/rows.h"

struct offset_state {
    int64_t offset; /* -1 if there is none. */
    int64_t end;    /* Of the queue. */
    bool held;      /* It was reset, and no consumer has arrived there yet. */
    struct offset_reset reset;
};

/* The first three leave the state as it is. */
enum offset_verdict {
    OFFSET_IGNORED, /* It would undo a reset. */
    OFFSET_LATE,    /* It would lower the offset, but later commits may have overtaken it. */
    OFFSET_KEPT,
    OFFSET_RAISED,  /* Plain progress, which may be logged later. */
    OFFSET_CHANGED, /* A first offset, or a step in following a reset. */
    OFFSET_MOVED,   /* Lowered or reset, which ends the deliveries of popped messages. */
};

/* Whether this offset brings back what a reset has skipped, or skips all that it replays. */
bool offset_undoes(const struct offset_reset *reset, int64_t offset);

/* Whether a consumer that knows of the reset may stand at this offset. */
bool offset_agrees(const struct offset_state *state, int64_t offset);

/* Sets an offset that is beyond doubt, such as a pop's. `index` is its entry's if a consumer has
 * followed the reset, or else 0. */
void offset_follow(struct offset_state *state, int64_t offset, uint64_t index);

/* Changes *state as the entry with this time and index does. With index 0, as below
 * CAPABILITY_LASTING_RESETS, a reset lasts only while it is held. */
enum offset_verdict offset_rule(struct offset_state *state, const struct operation_commit *told,
                                uint64_t time_ms, uint64_t index);

#endif
