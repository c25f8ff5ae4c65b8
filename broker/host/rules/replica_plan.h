/* Which replicas a node runs, from its configuration and its copy of the topology. Wherever a
 * topology is a parameter, NULL means that the node has none. Pure; any thread. */
#ifndef BROKER_HOST_RULES_REPLICA_PLAN_H
#define BROKER_HOST_RULES_REPLICA_PLAN_H

#include "broker/core/config/settings.h"

enum { REPLICAS_MAX = GROUPS_PER_NODE_MAX + 1, PROBLEM_SIZE = 400 };

struct planned_replica {
    struct group_settings group;
    bool configured; /* `groups` names it for this node. */
    /* It is arriving or leaving, so it says nothing about the node's readiness. */
    bool transient;
    char problem[PROBLEM_SIZE]; /* Why it must not run; empty: it runs. */
};

struct replica_plan {
    size_t count;
    size_t hosted;   /* Broker groups that run. */
    size_t overflow; /* Broker groups that are left out because of GROUPS_PER_NODE_MAX. */
    struct planned_replica replicas[REPLICAS_MAX];
};

/* Overwrites *plan. Configured groups come first, in their order, and the metadata group last. */
void replica_plan_make(const struct settings *settings, const struct topology *topology,
                       struct replica_plan *plan);

/* NULL if there is none. */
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
