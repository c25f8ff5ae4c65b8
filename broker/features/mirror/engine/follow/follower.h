/* Keeps the copies of the source's log on a standby's members up to date (decision 0099). The
 * member with the longest copy reads the source, and the others read that member, so each entry
 * crosses between the sites once.
 *
 * The engine's notes have the alarm text "diverged" while the source's log does not continue the
 * copy. Their "cutover" has the decision "takeOver" (broker/features/mirror/io/standby_notes.h); no
 * copy grows beyond the entry that it names. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_FOLLOWER_H
#define BROKER_FEATURES_MIRROR_ENGINE_FOLLOW_FOLLOWER_H

#include "broker/features/mirror/engine/follow/pump.h"

/* The struct must not move in memory. */
struct follower_engine {
    /* One slot for each member. The first is this node's; any other with id 0 is unused. */
    struct pump pumps[MEMBERS_MAX];
    struct upstream upstream;
    /* The cut-over and the audit set the next two members. */
    bool paused;   /* The source is not read while this is set. */
    uint64_t last; /* The source is read no further than this entry; 0 means no limit. */
    /* The remaining members measure lag and progress. Times are monotonic. */
    uint64_t awaited_end; /* The source had this entry at `awaited_ms`, and a majority lacks it. */
    uint64_t awaited_ms;
    uint64_t progress_ms;
    uint64_t progress;
};

void follower_init(struct follower_engine *follower, struct context *context);
void follower_close(struct follower_engine *follower);
/* Advances the copying, reading the source at up to `rate` bytes a second; 0 means no limit. */
void follower_step(struct follower_engine *follower, struct context *context, int64_t rate);

#define FOLLOWER_FOREACH(pump, follower)                                                           \
    for (struct pump *pump = (follower)->pumps; pump < (follower)->pumps + MEMBERS_MAX; pump++)    \
        if (pump->own || pump->id != 0)

/* Returns the member with the longest copy; NULL if none is known to hold one. */
struct pump *follower_best(struct follower_engine *follower);
/* Returns the longest copy whose entries a majority of the voters holds; NULL if there is none. */
const struct copy_state *follower_safe(struct follower_engine *follower);
/* Whether the member's copy is recent enough to replace the longest one. */
bool follower_keeps_up(struct follower_engine *follower, const struct pump *pump, uint64_t now_ms);
/* Whether a read of the source is in flight, so that some copy may still grow from it. */
bool follower_reads_source(struct follower_engine *follower);
size_t follower_voters(struct follower_engine *follower);

/* follower_agrees() returns whether a majority of the voters passes such a test. Unless `impatient`
 * is set, every voter that responds must pass. */
typedef bool pump_test(const struct pump *pump, const void *argument);
bool follower_agrees(struct follower_engine *follower, pump_test *test, const void *argument,
                     bool impatient);

/* Returns the takeover decision in the engine's notes; NULL if there is none. */
json_t *follower_decision(const struct context *context);

#endif
