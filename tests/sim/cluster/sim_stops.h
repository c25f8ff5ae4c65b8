/* Orderly stops under a stream of one-way requests (--stops).
 *
 * Without any excuse, an orderly stop beside a healthy majority drops no commit or send that a node
 * has read, and counts as nobody's failure. Nor does the stop of a single node. Stopping all nodes,
 * in any order or at once, drops nothing that was read before. No stop runs into its deadline. */
#ifndef TESTS_SIM_CLUSTER_SIM_STOPS_H
#define TESTS_SIM_CLUSTER_SIM_STOPS_H

#include "tests/sim/cluster/sim_plan.h"

/* Turns a drawn plan into one for this script. */
void sim_stops_draw(struct sim_plan *plan);
/* Returns how many transaction commits were read during stops. */
uint64_t sim_stops_run(void);

#endif
