/* Requests from a broker group to the metadata group, and what the node's topology says of this
 * group. Loop thread only. */
#ifndef BROKER_CORE_REPLICATION_RECORD_LINK_H
#define BROKER_CORE_REPLICATION_RECORD_LINK_H

#include "common/remoting/cluster/topology.h"
#include "common/remoting/command.h"

struct broker;

/* The response is borrowed until the callback returns. It is NULL if no replica responded. */
typedef void record_cb(void *context, const struct command *response);

/* Sends a copy of the request to the metadata group. It tries the replicas in turn, beginning with
 * the last one that worked, so the request must be safe to repeat. Calls done once, maybe before it
 * returns. */
void record_ask(struct broker *broker, const struct command *request, record_cb *done,
                void *context);

/* Returns this broker group's entry in the topology, or NULL. The pointer is valid only until
 * control leaves broker/core. */
const struct topology_group *record_own_group(const struct broker *broker);
/* Whether this group registers with the nameservers. */
bool record_lists_group(const struct broker *broker);
/* How many messages of any kind this group has ever stored. */
uint64_t record_stored_count(const struct broker *broker);

#endif
