/* Where `cluster init` puts the replicas of a new cluster. Pure. */
#ifndef ADMIN_CLUSTER_SETUP_FIRST_PLACEMENT_H
#define ADMIN_CLUSTER_SETUP_FIRST_PLACEMENT_H

#include "common/remoting/cluster/topology.h"

/* Fills groups[0..group_count) with sets of `replicas` node ids, from 1 to host_count, which is at
 * most NODE_ID_MAX. Each group spans as many racks as possible, and within that rule uses the least
 * loaded hosts. racks[i] is the rack of node i + 1; a node with an empty rack name counts as a rack
 * of its own. */
void first_placement(const char *const *racks, size_t host_count, size_t replicas,
                     struct node_set *groups, size_t group_count);

#endif
