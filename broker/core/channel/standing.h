/* What this replica can tell clients about its broker group: the leader, the members, and whether
 * it accepts writes. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_STANDING_H
#define BROKER_CORE_CHANNEL_STANDING_H

#include "common/base/cluster/host.h"
#include "common/base/status.h"

struct broker;

/* The leader's client address; false if unknown. */
bool broker_leader_host(const struct broker *broker, struct host *host);

/* Whether a node with this id is a configured member, or has contacted this replica. */
bool broker_knows_member(const struct broker *broker, uint64_t id);

/* Returns STATUS_OK if this replica accepts new messages, or else STATUS_DISK_FULL or
 * STATUS_SHUTTING_DOWN. */
enum status broker_accepts_writes(const struct broker *broker);

#endif
