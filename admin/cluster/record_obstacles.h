/* Why a cluster that should have a record has none, as its nodes tell it. Pure. */
#ifndef ADMIN_CLUSTER_RECORD_OBSTACLES_H
#define ADMIN_CLUSTER_RECORD_OBSTACLES_H

#include <jansson.h>
#include <stdbool.h>

/* Adds findings for the groups of groups_status(). True if the cluster is degraded: not during an
 * upgrade, and not if it has left its ports to another broker. */
bool record_obstacle_findings(const json_t *groups, json_t *findings);

#endif
