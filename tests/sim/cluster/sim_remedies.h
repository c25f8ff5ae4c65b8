/* Operators replay dead letters and resend messages of a consumer group, at any replica and without
 * looking for earlier copies. The ledger expects one copy of each. Part of the mode --unfinished.
 */
#ifndef TESTS_SIM_CLUSTER_SIM_REMEDIES_H
#define TESTS_SIM_CLUSTER_SIM_REMEDIES_H

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_ledger.h"

/* Now and then, sends an operator's copy. */
void sim_remedies_send(struct sim_client *client);
/* Whether this REMEDY is the first to store a copy of its subject. It is then remembered. */
bool sim_remedies_take(struct ledger_group *group, const struct operation *operation);

#endif
