/* The cluster record as the metadata group has committed it, and two checkers of its operations.
 *
 * Rack safety: no committed membership has fewer voters or racks than its group began with, except
 * for the racks that a confirmed move gives up. Convergence: see sim_record_converged(). */
#ifndef TESTS_SIM_CLUSTER_SIM_RECORD_H
#define TESTS_SIM_CLUSTER_SIM_RECORD_H

#include "broker/core/broker.h"
#include "common/remoting/cluster/topology.h"
#include "tests/sim/cluster/sim_plan.h"

#define SIM_WITHDRAWN_TOPIC "passing"

struct sim_record_counts {
    uint64_t done[KIND_REBALANCE + 1]; /* Operations, by kind. */
    uint64_t canceled;
    uint64_t dead_removed; /* Nodes that were decommissioned after they were lost for good. */
    uint64_t reverted;     /* Moves whose target had to leave again. */
    uint64_t memberships;  /* Committed ones that were checked. */
    uint64_t metadata_moves;
};

/* Borrows plan. Unless the plan has operations, nothing is watched. */
void sim_record_open(const struct sim_plan *plan);
void sim_record_close(void);

/* A replica of the metadata group has applied the entry at this index. */
void sim_record_applied(const struct broker *broker, uint64_t index);
/* NULL until there is one. Its content changes whenever the world runs. */
const struct topology *sim_record_topology(void);
/* A node that runs the group, by the topology; any founder while that does not know. */
size_t sim_record_some_replica(size_t group);

/* Has every operation ended, and do the Raft memberships, each node's topology, its running
 * replicas and its directories agree with the record? `why` is valid until the next call. */
bool sim_record_converged(const char **why);
/* By the ledger, no retired group held anything that was undecided, delayed or unread. */
void sim_record_audit_retired(void);

const struct sim_record_counts *sim_record_counts(void);

#endif
