/* Faults around claims: twins, an operator's decisions, a topic that one group loses, and outages
 * of all nameservers. A fault only orders an operator's work; a bank client sends the requests. */
#ifndef TESTS_SIM_CLUSTER_SIM_TWINS_H
#define TESTS_SIM_CLUSTER_SIM_TWINS_H

#include "tests/sim/cluster/sim_client.h"

void sim_twins_open(void);

/* As fault_strike(). */
bool sim_twins_order_decisions(void);
bool sim_twins_order_deletion(void);
bool sim_twins_lose_nameservers(void);

/* The rest blocks a thread of a bank client. */

/* Carries out what was ordered. */
void sim_twins_operate(struct sim_client *client);
/* The topic of the next transfer. */
const char *sim_twins_topic(const struct sim_client *client);
/* Now and then stores an acknowledged half message in another group too, as an earlier attempt
 * without a response would have. */
void sim_twins_store(struct sim_client *client, const struct raftmq_message *message,
                     const struct raftmq_send_result *acknowledged);

#endif
