/* The mode --unfinished: consumer groups go away for longer than the retention, and return. Another
 * is forgotten, and nobody resolves dead letters. */
#ifndef TESTS_SIM_CLUSTER_SIM_ABSENCE_H
#define TESTS_SIM_CLUSTER_SIM_ABSENCE_H

#include "tests/sim/cluster/sim_client.h"

/* Adds the mode to a drawn plan. `chaos_ms` 0: drawn too. */
void sim_absence_draw(struct sim_plan *plan, uint64_t chaos_ms);
/* Whether the consumers are away now. */
bool sim_absence_lasts(const struct sim_plan *plan);
/* Whether a consumer fails on this message. Some become dead letters, but no transfer does. */
bool sim_absence_fails(const struct raftmq_received *message);
/* Now and then, stores an offset of the forgotten group. */
void sim_absence_forget(struct sim_client *client);

#endif
