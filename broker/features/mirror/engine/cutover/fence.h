/* Stops an Apache broker's writes by changing its settings (the fence), and restores them
 * (decision 0073). Each old value is in the engine's logged notes before it changes:
 * "cutover": {"master", "members": {address: {key: value}}}. Only retiring, which is never undone,
 * reaches replicas that are not listed there. Every task first reads the settings and writes only
 * what differs, so it can be repeated. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_FENCE_H

#include "broker/features/mirror/engine/links/ledger.h"
#include "broker/features/mirror/engine/links/source.h"
#include "common/remoting/mirror/source_fence.h"

/* What fence_step() does to the source's settings. Each of the first four goals includes those
 * before it. */
enum fence_goal {
    GOAL_HOLD = LEVEL_HOLD,
    /* GOAL_CLOSE and GOAL_STOP fail unless the settings of GOAL_HOLD are still in place. */
    GOAL_CLOSE = LEVEL_CLOSE,
    GOAL_STOP = LEVEL_STOP,
    GOAL_RETIRE,  /* The broker gives up id 0 and serves no reads. This is not undone. */
    GOAL_REOPEN,  /* Restores only the broker's old role. */
    GOAL_RESTORE, /* Restores all old settings. */
    GOAL_CHECK,   /* Changes nothing, and fails unless GOAL_STOP still holds. */
    GOAL_SURVEY,  /* Changes nothing; records the current settings in the notes' "cutover". */
};

struct fence_member {
    struct peer peer;
    struct call call;
    enum { MEMBER_READING, MEMBER_WRITING, MEMBER_SETTLED } state;
    unsigned writes;
    uint64_t retry_ms;
};

/* A zeroed struct is valid. It must not move in memory. */
struct fence {
    bool running;
    bool failed;
    /* Separate from context->source_side, so that a replica that is down does not count as a lost
     * connection to the master. */
    struct side side;
    json_t *survey;
    size_t count;
    struct fence_member members[SOURCE_REPLICAS_MAX];
};

/* Frees the connections, and cancels a running task. */
void fence_close(struct fence *fence);

/* Advances the source's replicas towards `goal`. With `patient`, it retries an unreachable master,
 * and for GOAL_RESTORE every unreachable replica. Otherwise it skips those that it cannot reach. */
enum task fence_step(struct fence *fence, struct context *context, enum fence_goal goal,
                     bool patient);

/* Returns for how long the master may still keep transaction outcomes in memory after GOAL_HOLD,
 * according to its old batch interval. */
uint64_t fence_batch_ms(const struct context *context);

/* Returns TASK_FAILED if a broker with these settings hides pending state, or would ignore the
 * fence. */
enum task fence_inspect(struct context *context, struct slice config);

#endif
