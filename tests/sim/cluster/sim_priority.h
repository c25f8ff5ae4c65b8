/* Priorities in the simulator. The topic "plain" gets the type PRIORITY, so that its poppers go by
 * rank under the checkers of pops, and some of its messages get a priority. */
#ifndef TESTS_SIM_CLUSTER_SIM_PRIORITY_H
#define TESTS_SIM_CLUSTER_SIM_PRIORITY_H

#include "common/base/slice.h"
#include "tests/sim/cluster/sim_client.h"

/* Sends a message with this body and a priority, and checks the queue that it got. */
void sim_client_send_ranked(struct sim_client *client, uint64_t id, struct slice body);

#endif
