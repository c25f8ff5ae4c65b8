/* History in the simulator: clients that change retention and purge, the ledger's model of packs,
 * gaps and discards, and the check that every pack is in the archive. */
#ifndef TESTS_SIM_CLUSTER_SIM_HISTORY_H
#define TESTS_SIM_CLUSTER_SIM_HISTORY_H

#include "tests/sim/cluster/sim_ledger.h"

struct machine;
struct sim_client;

/* Now and then, a request that changes a topic's retention or purges it. */
void sim_client_change_history(struct sim_client *client);

/* These operations name topics by ids that only a machine knows. So the replica applies an entry
 * that has any before the ledger does, between these two calls. */
bool ledger_history_begin(struct slice payload);
void ledger_history_end(void);
void ledger_apply_history(struct ledger_group *group, const struct operation *operation);
/* A CUT has moved the group's cut position. */
void ledger_trim_queue(struct ledger_group *group, struct ledger_queue *queue);
/* The first offset from this one on whose message is not deleted. */
size_t ledger_next_retained(const struct ledger_queue *queue, size_t offset);

/* Every pack that the state records must be whole, and every queue readable to its end. */
void sim_history_audit(const struct ledger_group *group, struct machine *machine);

#endif
