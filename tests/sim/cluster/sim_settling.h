/* A scripted history for the rule that under any constant fault, with any drains and pins,
 * elections stop. Leadership must also return once the fault has ended. */
#ifndef TESTS_SIM_CLUSTER_SIM_SETTLING_H
#define TESTS_SIM_CLUSTER_SIM_SETTLING_H

#include "tests/sim/cluster/sim_plan.h"

/* Call outside any process. Consecutive seeds take the kinds of fault in turn. Returns the number
 * of elections during the fault, in all groups together. */
uint64_t sim_settling_run(const struct sim_plan *plan, uint64_t seed);

#endif
