/* A scripted history with one rule: an operator's reset is never undone by what a consumer fetched
 * before it. A push consumer hangs and keeps its messages, the offset is reset once or twice, and a
 * successor may start. Each request goes to any node, while nodes fail. */
#ifndef TESTS_SIM_CLUSTER_SIM_RESETS_H
#define TESTS_SIM_CLUSTER_SIM_RESETS_H

#include "tests/sim/cluster/sim_plan.h"

void sim_resets_draw(struct sim_plan *plan);
/* Returns how many commits of hung consumers got a response after a reset. */
uint64_t sim_resets_run(const struct sim_plan *plan);

#endif
