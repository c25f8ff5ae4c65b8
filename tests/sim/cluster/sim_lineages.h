/* An operator's history with disks and hosts: a cluster, which may begin as one node, has disks
 * replaced and swapped, has nodes cloned, loses majorities, and meets its removed hosts again.
 *
 * Logs fork here, so the ledger is not used. A client sends to every node, as if it had stale
 * routes, and must find each acknowledged message again that no recovery was entitled to lose. */
#ifndef TESTS_SIM_CLUSTER_SIM_LINEAGES_H
#define TESTS_SIM_CLUSTER_SIM_LINEAGES_H

#include "tests/sim/cluster/sim_plan.h"

struct sim_lineage_counts {
    uint64_t lone_founders;
    uint64_t disks_replaced;
    uint64_t disks_swapped;
    uint64_t clones;
    uint64_t recoveries;
    uint64_t returns;
    uint64_t found; /* Acknowledged messages. */
};

/* Runs the world. Ends the program if a promise is broken. */
struct sim_lineage_counts sim_lineages_run(const struct sim_plan *plan);

#endif
