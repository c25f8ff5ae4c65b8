/* Stops an Apache broker by its settings, and restores them (docs/decisions/0073). The notes have
 * each old value before it changes: "cutover": {"master", "members": {address: {key: value}}}.
 * Only retiring, which is never undone, reaches replicas beyond those.
 * Every task first reads the settings and writes only what differs, so it can be repeated.
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_H

#include "broker/features/mirror/engine/links/ledger.h"
#include "broker/features/mirror/engine/links/source.h"
#include "common/remoting/mirror/source_fence.h"

/* Each of the first four includes those before it. */
enum fence_goal {
    GOAL_HOLD = LEVEL_HOLD,
    GOAL_CLOSE = LEVEL_CLOSE, /* This and the next fail unless the hold is still in place. */
    GOAL_STOP = LEVEL_STOP,
    GOAL_RETIRE,  /* The broker gives up id 0 and serves no reads. This is not undone. */
    GOAL_REOPEN,  /* The old role. */
    GOAL_RESTORE, /* All old values. */
    GOAL_CHECK,   /* Changes nothing, and fails unless GOAL_STOP still holds. */
    GOAL_SURVEY,  /* Changes nothing, and puts the old values into the notes' "cutover". */
};

struct fence_member {
    struct peer peer;
    struct call call;
    enum { MEMBER_READING, MEMBER_WRITING, MEMBER_SETTLED } state;
    unsigned writes;
    uint64_t retry_ms;
};

/* Zeroed, it is valid. It must not move. */
struct fence {
    bool running;
    bool failed;
    struct side side; /* Of its own: a replica that is down says nothing about the master. */
    json_t *survey;
    size_t count;
    struct fence_member members[SOURCE_REPLICAS_MAX];
};

/* Also ends a task that is under way. */
void fence_close(struct fence *fence);

/* Waits for the master, and with GOAL_RESTORE for all replicas. With `patient` false it waits for
 * none that cannot be reached. */
enum task fence_step(struct fence *fence, struct context *context, enum fence_goal goal,
                     bool patient);

/* For how long the master may keep outcomes in memory after the hold, by its old settings. */
uint64_t fence_batch_ms(const struct context *context);

/* TASK_FAILED if a broker with these settings hides pending state, or would ignore the fence. */
enum task fence_inspect(struct context *context, struct slice config);

#endif
