/* The broker groups that should be running. A nameserver forgets a group of which no replica is up,
 * so tools ask the other groups. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_ROSTER_H
#define BROKER_FEATURES_RECORD_REQUESTS_ROSTER_H

#include "broker/core/channel/request.h"
#include "common/remoting/json_text.h"

/* Writes the member `groups`: the listed groups of the node's topology, and configured ones that
 * the topology lacks. */
void roster_put(const struct broker *broker, struct json_writer *json);

enum status process_roster(struct broker *broker, struct request *request);

#endif
