/* An operator who changes the cluster through RAFTMQ_CLUSTER_CHANGE, from a host of its own.
 *
 * It starts new nodes, loses one for good now and then, and asks for operations without waiting for
 * earlier ones. It leaves every operation a way to end: each rack keeps a node. */
#ifndef TESTS_SIM_CLUSTER_SIM_OPERATOR_H
#define TESTS_SIM_CLUSTER_SIM_OPERATOR_H

#include "tests/sim/cluster/sim_plan.h"

/* Borrows plan. */
void sim_operator_open(const struct sim_plan *plan);
/* Start the remaining nodes. From now on the operator only clears away what cannot end by itself.
 */
void sim_operator_hush(void);
/* Has its last request of any other kind ended? */
bool sim_operator_hushed(void);
void sim_operator_close(void);

#endif
