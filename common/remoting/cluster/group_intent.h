/* Compares a group as it is with what its operator asked for. The planner, the leader balancer, the
 * status and the metrics all go by this. Pure; any thread. */
#ifndef COMMON_REMOTING_CLUSTER_GROUP_INTENT_H
#define COMMON_REMOTING_CLUSTER_GROUP_INTENT_H

#include "common/remoting/cluster/topology.h"

struct intent_gap {
    unsigned intended; /* Voters; 0: not recorded, and then nothing is missing or surplus. */
    unsigned missing;
    unsigned surplus;
    unsigned leader; /* The voter that should lead; 0: the topology names none. */
    bool pinned;     /* An operator chose that leader. */
};

/* `group` belongs to the topology; if it is NULL, so may the topology be, and the result is zero.
 * A pin yields while its node is being decommissioned, or a move takes its replica away. */
struct intent_gap intent_compare(const struct topology *topology,
                                 const struct topology_group *group, const struct node_set *voters);

/* Is the node here to stay in the group, so that a pin to it has effect? */
bool intent_may_pin(const struct topology *topology, const struct topology_group *group,
                    unsigned node);

#endif
