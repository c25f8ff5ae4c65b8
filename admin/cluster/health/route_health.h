/* Detects healthy broker groups that clients cannot find. A nameserver silently ignores a leader
 * whose term is below one that it remembers. */
#ifndef ADMIN_CLUSTER_HEALTH_ROUTE_HEALTH_H
#define ADMIN_CLUSTER_HEALTH_ROUTE_HEALTH_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

/* Marks a healthy group from groups_status() as HEALTH_NO_ROUTE if any nameserver lists no leader
 * for it. Nameservers of other clusters are ignored. Blocks for up to a few seconds, in case a new
 * leader is still registering. Reports no error. */
void groups_check_routes(struct cli *cli, json_t *groups);

#endif
