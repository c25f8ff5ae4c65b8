/* What the links between a group's replicas mean for it. `rows` are the replicas of group_status(),
 * and `leader` is one of them. Pure. */
#ifndef ADMIN_CLUSTER_TOLERANCE_H
#define ADMIN_CLUSTER_TOLERANCE_H

#include "common/remoting/cluster/topology.h"

#include <jansson.h>
#include <stdbool.h>

/* Longer than a link needs to come back after a restart, a drain or an election. */
enum { RELINK_MS = 1200, RELINK_POLL_MS = 100 };

/* The voters as this replica knows them; none for NULL. */
struct node_set replica_voters(const json_t *row);
/* Whether the leader knows it as drained, or as declining leadership for another reason. */
bool replica_declines(const json_t *row, const json_t *leader);
/* Whether it is a voter with links to and from the leader. */
bool replica_follows(const json_t *row, const json_t *leader);
/* Whether a voter that responds is cut off from the leader, or from a voter that is not. */
bool replica_is_cut_off(const json_t *rows, const json_t *leader, const json_t *row);
/* Whether it has no link to a voter that responds. */
bool replica_misses_link(const json_t *rows, const json_t *row);

/* Sets the group's "voters" and "failuresTolerated": how many more voters may fail, whichever they
 * are, with a majority left that one of them can lead. `leader` may be NULL. */
void group_add_tolerance(json_t *group, const json_t *rows, const json_t *leader);

#endif
