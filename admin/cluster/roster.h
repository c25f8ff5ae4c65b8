/* What nameservers have forgotten: the broker groups of which no replica is up, and their topics.
 * These functions report nothing. */
#ifndef ADMIN_CLUSTER_ROSTER_H
#define ADMIN_CLUSTER_ROSTER_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

/* Append, without addresses, the groups that the registered ones expect and that are not there. */
void roster_add_down(const struct cli *cli, struct brokers *brokers);

enum holding { HOLDS_MAYBE, HOLDS_NOT, HOLDS };

/* Ask the cluster record who has a topic. The caller frees the result. */
json_t *roster_holders(const struct cli *cli, const struct brokers *brokers, const char *topic);
/* HOLDS_MAYBE for a group outside a record that could be read, and if `holders` is NULL. */
enum holding roster_holding(const json_t *holders, const struct broker_data *group);

/* Ask it for a consumer group's settings. By broker group: their text, false if it has none, and
 * null or nothing if that is not known. The caller frees the result. */
json_t *roster_group_settings(const struct cli *cli, const struct brokers *brokers,
                              struct slice consumer_group);

#endif
