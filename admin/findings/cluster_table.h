/* What can be wrong with a cluster. finding.h explains the columns. */
#ifndef ADMIN_FINDINGS_CLUSTER_TABLE_H
#define ADMIN_FINDINGS_CLUSTER_TABLE_H

#define CLUSTER_FINDINGS(X)                                                                        \
    X(NODE_DOWN, "node-down", PROBLEM, "address", "node {node} is down", "Start it.")              \
    X(NO_LEADER, "no-leader", CRITICAL, "health", "{group} has no leader",                         \
      "Start a majority of its nodes.")

#define CLUSTER_FOLDS(X) X(NO_LEADER, NODE_DOWN, "group")

#endif
