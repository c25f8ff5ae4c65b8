/* Compares a broker group's actual voters with the replica count and leader that its operator asked
 * for. The planner, the leader balancer, the status and the metrics all use this. Pure; any
 * thread. */
#ifndef COMMON_REMOTING_CLUSTER_GROUP_INTENT_H
#define COMMON_REMOTING_CLUSTER_GROUP_INTENT_H

#include "common/remoting/cluster/topology.h"

struct intent_gap {
    /* The intended number of voters; 0: not recorded, and then none is missing or surplus. */
    unsigned intended;
    unsigned missing;
    unsigned surplus;
    unsigned leader; /* The voter that should lead; 0: the topology names none. */
    bool pinned;     /* An operator has pinned `leader`. */
};

/* `group` belongs to `topology`. If `group` is NULL, the topology may be NULL too, and the result
 * is zeroed. A pinned leader is ignored while its node is being decommissioned, or a move takes its
 * replica away. */
struct intent_gap intent_compare(const struct topology *topology,
                                 const struct topology_group *group, const struct node_set *voters);

/* True if the node is an active replica that is not leaving the group, so that pinning the leader
 * to it has effect. */
bool intent_may_pin(const struct topology *topology, const struct topology_group *group,
                    unsigned node);

#endif
