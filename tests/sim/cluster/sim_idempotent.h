/* An idempotent topic in the simulator. Clients send a few keys with ever new bodies to any
 * replica, while its window and homes change by the steps of `raftmq topic idempotent`. */
#ifndef TESTS_SIM_CLUSTER_SIM_IDEMPOTENT_H
#define TESTS_SIM_CLUSTER_SIM_IDEMPOTENT_H

#include "common/remoting/message.h"
#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_ledger.h"

/* Before each run. */
void sim_idempotent_reset(void);

/* Sends, and checks that a success names a committed message with that key. */
void sim_client_send_keyed(struct sim_client *client, uint64_t id);

/* From the ledger, for every topic. */
void sim_idempotent_topic_put(const struct ledger_group *group, struct slice topic,
                              struct slice attributes);
/* Must this logged message stay out of its queue? Checks that no two groups hold a key at once. */
bool sim_idempotent_drops(const struct ledger_group *group, const struct message *message,
                          uint64_t position);

#endif
