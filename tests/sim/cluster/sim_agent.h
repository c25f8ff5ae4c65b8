/* An agent in a client's process. Beside a plain client, a stock producer sends bursts through it:
 * what is acknowledged must be in the log once and in order, and what is rejected not at all. */
#ifndef TESTS_SIM_CLUSTER_SIM_AGENT_H
#define TESTS_SIM_CLUSTER_SIM_AGENT_H

#include "tests/sim/cluster/sim_client.h"

/* Returns the nameservers that the client is to use. */
const char *sim_agent_start(struct sim_client *client);
void sim_agent_stop(struct sim_client *client);

/* Before other faults, for a plain client with an agent: its sends go on while it cannot reach
 * their leader, or it follows the successor of a leader that is cut off with a nameserver. */
void sim_agent_check_cuts(const struct sim_client *client);

#endif
