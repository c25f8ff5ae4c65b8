/* The part of `group describe` that tells whether the consumer group is well. */
#ifndef ADMIN_COMMANDS_CLIENTS_GROUP_HEALTH_H
#define ADMIN_COMMANDS_CLIENTS_GROUP_HEALTH_H

#include "admin/cli.h"

#include <jansson.h>

/* Adds to `result`, which has `group`, `queues` and `members`: its totals, `state` and `findings`,
 * each member's share of the lag and, for the console, `lagHistory`. `details` has each broker
 * group's response to GROUP_DETAIL, or null. */
void group_health_add(const struct cli *cli, json_t *result, const json_t *details);

#endif
