/* The part of `raftmq dev --faults` that runs outside the brokers: it picks leaders to kill. */
#ifndef ADMIN_COMMANDS_DEV_DEV_FAULTS_H
#define ADMIN_COMMANDS_DEV_DEV_FAULTS_H

#include "common/base/random.h"

struct dev_fault_plan {
    struct random random;
    uint64_t period_ms; /* The average time between kills of a leader, or 0 for no kills. */
    uint64_t due_ms; /* The monotonic time of the next kill, or 0 if it has not been chosen yet. */
};

/* Returns the number of the broker group whose leader should be killed now, or -1. Call it only
 * while all nodes are running. */
int dev_fault_next_kill(struct dev_fault_plan *plan, uint64_t now_ms, int group_count);

#endif
