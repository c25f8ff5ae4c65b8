/* The engine of a standby that follows its source's log (docs/decisions/0099). The member with the
 * longest copy reads the source, and the others read that member.
 *
 * Its notes: "diverged", a sentence, while the source's log does not continue the copy, and in
 * "cutover" the decision "takeOver" (broker/features/mirror/io/standby_notes.h), whose entry no
 * copy passes. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_FOLLOWER_H
#define BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_FOLLOWER_H

#include "broker/features/mirror/engine/follow/pump.h"

/* It must not move. */
struct follower_engine {
    struct pump pumps[MEMBERS_MAX]; /* The first is the engine's own member; id 0: unused. */
    struct upstream upstream;
    /* Its users set these. */
    bool paused;   /* It does not read the source. */
    uint64_t last; /* It reads no further than this entry; 0: no bound. */
    /* Figures. Times are monotonic. */
    uint64_t awaited_end; /* The source had this entry at `awaited_ms`, and a majority lacks it. */
    uint64_t awaited_ms;
    uint64_t progress_ms;
    uint64_t progress;
};

void follower_init(struct follower_engine *follower, struct context *context);
void follower_close(struct follower_engine *follower);
/* `rate`: bytes a second; 0: no limit. */
void follower_step(struct follower_engine *follower, struct context *context, int64_t rate);

#define FOLLOWER_FOREACH(pump, follower)                                                           \
    for (struct pump *pump = (follower)->pumps; pump < (follower)->pumps + MEMBERS_MAX; pump++)    \
        if (pump->own || pump->id != 0)

/* The member with the longest copy; NULL if none is known to hold one. */
struct pump *follower_best(struct follower_engine *follower);
/* The longest copy that a majority of the voters has, or exceeds; NULL if there is none. */
const struct copy_state *follower_safe(struct follower_engine *follower);
/* Whether the member's copy can stand in for the longest one. */
bool follower_keeps_up(struct follower_engine *follower, const struct pump *pump, uint64_t now_ms);
/* Whether something that it has read from the source may still reach a copy. */
bool follower_reads_source(struct follower_engine *follower);
size_t follower_voters(struct follower_engine *follower);

/* Whether a majority of the voters passes the test. Unless `impatient`, all must that respond. */
typedef bool pump_test(const struct pump *pump, const void *argument);
bool follower_agrees(struct follower_engine *follower, pump_test *test, const void *argument,
                     bool impatient);

/* The notes' decision; NULL if there is none. */
json_t *follower_decision(const struct context *context);

#endif
