/* A script in which nameservers lose sight of broker groups, and groups die. sim_keys.h judges the
 * routes, and the script checks that they come in time. */
#ifndef TESTS_SIM_CLUSTER_SIM_ROUTES_H
#define TESTS_SIM_CLUSTER_SIM_ROUTES_H

#include "tests/sim/cluster/sim_plan.h"

void sim_routes_draw(struct sim_plan *plan);
/* Returns the number of episodes. */
uint64_t sim_routes_run(uint64_t seed);

#endif
