/* A nameserver ignores a leader whose term is below one that it remembers, and does not tell it. */
#ifndef ADMIN_CLUSTER_ROUTE_HEALTH_H
#define ADMIN_CLUSTER_ROUTE_HEALTH_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

/* Gives HEALTH_NO_ROUTE to each healthy group of groups_status() for which any nameserver lists
 * no leader, unless it lists only other groups. Blocks while a new leader may still register, for a
 * few seconds at most, and reports no error. */
void groups_check_routes(struct cli *cli, json_t *groups);

#endif
