/* Applications with ordinary mistakes (--careless).
 *
 * Another service shares the bank's producer group, and each one's checker denies the other's
 * transactions. The bank also sends to frozen nodes, and gives those sends up. */
#ifndef TESTS_SIM_CLUSTER_SIM_CARELESS_H
#define TESTS_SIM_CLUSTER_SIM_CARELESS_H

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_ledger.h"

/* The producer group of the racing clients. */
const char *sim_race_group(const struct sim_plan *plan);

/* The other service's checker is about to deny this transfer. */
void sim_careless_deny(struct sim_client *client, const struct raftmq_received *message);
/* The log has a check-back's rollback of this transfer. Notes whether the other service may have
 * been the only one that the leader could ask. */
void sim_careless_judge(const struct ledger_group *group, struct ledger_half *half);
/* As an operator, by the bank's books: resolves the transfers that `txn list` shows as denied only
 * by producers of other topics. Nothing else ends them once the clients have stopped sending. */
void sim_careless_resolve(struct sim_client *client);

/* If a node is frozen, sends it the half message of a new transfer and gives up. A violation
 * follows if the log ever has that message. */
void sim_careless_send_late(struct sim_client *client);

#endif
