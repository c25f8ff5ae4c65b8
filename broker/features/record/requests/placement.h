/* Where replicas and leaders belong. Pure functions of a topology. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PLACEMENT_H
#define BROKER_FEATURES_RECORD_REQUESTS_PLACEMENT_H

#include "common/remoting/cluster/topology.h"

/* A node without a rack counts as a rack of its own. */
unsigned placement_racks(const struct topology *topology, const struct node_set *nodes);
/* How many broker groups have a replica on the node. */
unsigned placement_load(const struct topology *topology, unsigned node);
/* The set after a move; `from` and `to` may be 0. */
struct node_set placement_after(struct node_set nodes, unsigned from, unsigned to);
/* Would the move leave the group on as many racks as before? */
bool placement_keeps_racks(const struct topology *topology, const struct node_set *replicas,
                           unsigned from, unsigned to);

/* The best of `candidates` to join `replicas`: on a new rack if possible, then the least loaded.
 * Only active nodes with room qualify; 0 if there is none. */
unsigned placement_choose(const struct topology *topology, const struct node_set *candidates,
                          const struct node_set *replicas);

/* Can a waiting move begin when its group has these replicas? If not, the driver drops it. */
bool placement_move_fits(const struct topology *topology, const struct node_set *replicas,
                         const struct topology_move *move);

/* A copy in which every move is done, except waiting ones that do not fit. The caller frees it. */
struct topology *placement_project(const struct topology *topology);

/* Gives each broker group a preferred leader, so that no node can pass a group on, directly or
 * through others, to a node that leads two fewer. It changes as few as it can. */
void placement_balance_leaders(struct topology *topology);

#endif
