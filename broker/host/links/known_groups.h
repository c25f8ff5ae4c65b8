/* What this node's topology and settings say about the cluster's broker groups. Pure; loop thread
 * only. */
#ifndef BROKER_HOST_LINKS_KNOWN_GROUPS_H
#define BROKER_HOST_LINKS_KNOWN_GROUPS_H

#include "broker/core/broker.h"

/* The client addresses of a broker group's replicas. A zeroed set is empty. */
struct replica_hosts {
    size_t count;
    struct host hosts[2 * MEMBERS_MAX];
};

/* Does nothing if the set has the host or is full, or if the port is 0. */
void replica_hosts_add(struct replica_hosts *set, struct host host);

/* Adds the named group's replicas. */
void known_groups_locate(const struct broker *broker, struct slice name, struct replica_hosts *set);
/* Whether an operator has taken the named group out of the routes. False for an unknown name. */
bool known_groups_has_left(const struct broker *broker, struct slice name);

/* These append the values of FIELD_ROSTER and FIELD_REPLICAS. */
void known_groups_put_roster(const struct broker *broker, struct buf *out);
void known_groups_put_replicas(const struct broker *broker, struct buf *out);
/* Whether the record has told that group to delete the topic, and it has yet to. */
bool known_groups_will_delete(const struct broker *broker, struct slice name, struct slice topic);

#endif
