/* A nameserver forgets a broker group once all its replicas are down. These functions find such
 * groups and their topics by asking the other brokers and the cluster record. They report
 * nothing. */
#ifndef ADMIN_CLUSTER_REQUESTS_ROSTER_H
#define ADMIN_CLUSTER_REQUESTS_ROSTER_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

/* Appends to `brokers`, without addresses, each broker group that the registered groups know of but
 * the nameserver does not list. */
void roster_add_down(const struct cli *cli, struct brokers *brokers);

enum holding { HOLDS_MAYBE, HOLDS_NOT, HOLDS };

/* Asks the cluster record which broker groups have a topic. Read the result with roster_holding();
 * the caller frees it. */
json_t *roster_holders(const struct cli *cli, const struct brokers *brokers, const char *topic);
/* Tells whether `group` has the topic. Returns HOLDS_MAYBE if no readable record contains the
 * group, or if `holders` is NULL. */
enum holding roster_holding(const json_t *holders, const struct broker_data *group);

/* Asks the cluster record for a consumer group's settings. The result maps each broker group to the
 * settings' text, to false if it has none, and to null or nothing if that is unknown. The caller
 * frees the result. */
json_t *roster_group_settings(const struct cli *cli, const struct brokers *brokers,
                              struct slice consumer_group);

#endif
