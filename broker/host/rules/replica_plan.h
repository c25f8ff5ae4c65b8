/* Computes which replicas a node runs, from its configuration and its copy of the topology.
 * Wherever a topology is a parameter, NULL means that the node has none. Pure; any thread. */
#ifndef BROKER_HOST_RULES_REPLICA_PLAN_H
#define BROKER_HOST_RULES_REPLICA_PLAN_H

#include "broker/core/config/settings.h"

enum { REPLICAS_MAX = GROUPS_PER_NODE_MAX + 1, PROBLEM_SIZE = 400 };

struct planned_replica {
    struct group_settings group;
    bool configured; /* The `groups` setting places this replica on the node. */
    /* The replica is arriving or leaving, so it does not count toward the node's readiness. */
    bool transient;
    char problem[PROBLEM_SIZE]; /* Why the replica must not run; empty if it may. */
};

struct replica_plan {
    size_t count;
    size_t hosted;   /* The number of broker groups that the node runs. */
    size_t overflow; /* The number of broker groups left out because of GROUPS_PER_NODE_MAX. */
    struct planned_replica replicas[REPLICAS_MAX];
};

/* Overwrites *plan. Configured groups come first, in their order, and the metadata group last. */
void replica_plan_make(const struct settings *settings, const struct topology *topology,
                       struct replica_plan *plan);

/* NULL if the plan has no replica of that group. */
const struct planned_replica *replica_plan_find(const struct replica_plan *plan, struct slice name);

/* Whether the node must stop its replica of the group and delete the data. */
bool replica_plan_deletes(const struct topology_group *group, uint64_t node_id);

/* The client addresses of the metadata group's replicas, this node's first. Returns their number.
 */
size_t replica_plan_metadata_hosts(const struct settings *settings, const struct topology *topology,
                                   struct host hosts[MEMBERS_MAX]);

/* The address under which a process reaches its own listener. */
struct host replica_local_host(struct host bound);

#endif
