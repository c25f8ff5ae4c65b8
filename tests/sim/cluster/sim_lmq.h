/* LMQs in the simulator. Plain clients dispatch some messages to a few LMQs, and pull from them.
 *
 * An LMQ gives only messages that the log dispatched to it, in log order. As long as retention has
 * deleted nothing in a group, it has all of them, at offsets from 0. */
#ifndef TESTS_SIM_CLUSTER_SIM_LMQ_H
#define TESTS_SIM_CLUSTER_SIM_LMQ_H

#include "tests/sim/cluster/sim_client.h"
#include "tests/sim/cluster/sim_ledger.h"

struct sim_lmq_counts {
    uint64_t dispatched;
    uint64_t read;
};

/* Borrows `plan`. */
void sim_lmq_open(const struct sim_plan *plan);
struct sim_lmq_counts sim_lmq_close(void);

/* Sends a message with this body to the topic "plain" and to some LMQs, or pulls from one. */
void sim_client_lmq(struct sim_client *client, uint64_t id, struct slice body);
/* At rest: reads every LMQ of a group through one replica. */
void sim_lmq_audit(struct raftmq_client *client, const struct ledger_group *group,
                   const char *address);

/* Whether a lite operation is about LMQs. */
bool ledger_lmq_is_meant(const struct operation *operation);
bool ledger_lmq_used(const struct ledger_group *group);
/* The topic "plain" has stored the message of this operation at `position`. */
void ledger_lmq_stored(const struct ledger_group *group, const struct operation_lite *lite,
                       uint64_t position);

#endif
