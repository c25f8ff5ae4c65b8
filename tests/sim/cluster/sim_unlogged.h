/* What a leader keeps out of the log, through changes of leader (--unlogged).
 *
 * Three clients compete for one queue lock, at any node. It never has two holders, and a silent
 * holder loses it. One consumer tells its offset in pulls. A planned handover loses none of that
 * progress, a failure loses at most one period of it, and an acknowledged commit stays. */
#ifndef TESTS_SIM_CLUSTER_SIM_UNLOGGED_H
#define TESTS_SIM_CLUSTER_SIM_UNLOGGED_H

#include "tests/sim/cluster/sim_plan.h"

enum { SIM_UNLOGGED_LEASE_MS = 6000 };

struct sim_unlogged_counts {
    uint64_t renewals; /* That were not logged. */
    uint64_t lapses;   /* Locks that a silent holder lost to another client. */
    uint64_t repeats;  /* Failures that lost soft offsets. */
    uint64_t rewinds;
};

/* Turns a drawn plan into one for this script. */
void sim_unlogged_draw(struct sim_plan *plan);
struct sim_unlogged_counts sim_unlogged_run(const struct sim_plan *plan);

#endif
