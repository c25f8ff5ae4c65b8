/* Requests from a broker group to the metadata group, and what the node's topology says of this
 * group. Loop thread only. */
#ifndef BROKER_CORE_REPLICATION_RECORD_LINK_H
#define BROKER_CORE_REPLICATION_RECORD_LINK_H

#include "common/remoting/cluster/topology.h"
#include "common/remoting/command.h"

struct broker;

/* The response is borrowed until this returns; NULL: no replica responded. */
typedef void record_cb(void *context, const struct command *response);

/* Copies the request and tries the metadata group's replicas in turn, the last useful one first,
 * so the request must tolerate a repeat. Calls done once, maybe before it returns. */
void record_ask(struct broker *broker, const struct command *request, record_cb *done,
                void *context);

/* This group's entry in the topology; NULL if there is none. Valid within one call into the core.
 */
const struct topology_group *record_own_group(const struct broker *broker);
/* Whether this group registers with the nameservers. */
bool record_lists_group(const struct broker *broker);
/* How many messages of any kind this group has ever stored. */
uint64_t record_stored_count(const struct broker *broker);

#endif
