/* Where replicas and leaders belong. Pure functions of a topology. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PLACEMENT_H
#define BROKER_FEATURES_RECORD_REQUESTS_PLACEMENT_H

#include "common/remoting/cluster/topology.h"

/* Counts the racks that the nodes are on. A node without a rack counts as a rack of its own. */
unsigned placement_racks(const struct topology *topology, const struct node_set *nodes);
/* How many broker groups have a replica on the node. */
unsigned placement_load(const struct topology *topology, unsigned node);
/* Returns the set of nodes after a move from `from` to `to`, either of which may be 0. */
struct node_set placement_after(struct node_set nodes, unsigned from, unsigned to);
/* Whether the move would leave the group on at least as many racks as before. */
bool placement_keeps_racks(const struct topology *topology, const struct node_set *replicas,
                           unsigned from, unsigned to);

/* Returns the best of `candidates` to join `replicas`: a node on a new rack if possible, and then
 * the least loaded. Only active nodes below GROUPS_PER_NODE_MAX qualify; 0 if there is none. */
unsigned placement_choose(const struct topology *topology, const struct node_set *candidates,
                          const struct node_set *replicas);

/* Whether a waiting move can begin when its group has these replicas. If not, the driver drops the
 * move. */
bool placement_move_fits(const struct topology *topology, const struct node_set *replicas,
                         const struct topology_move *move);

/* Returns a copy of the topology as it will be after all moves, ignoring waiting moves that cannot
 * begin. The caller frees it. */
struct topology *placement_project(const struct topology *topology);

/* Gives each broker group a preferred leader, changing as few as it can. Afterwards no node can
 * pass a leadership, directly or through other nodes, to a node that leads at least two groups
 * fewer. */
void placement_balance_leaders(struct topology *topology);

#endif
