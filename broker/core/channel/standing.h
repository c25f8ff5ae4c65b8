/* What a response may say about this replica's standing in its group. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_STANDING_H
#define BROKER_CORE_CHANNEL_STANDING_H

#include "common/base/host.h"
#include "common/base/status.h"

struct broker;

/* The leader's client address; false if unknown. */
bool broker_leader_host(const struct broker *broker, struct host *host);

/* Is there a server of that id, by the configuration or because it has contacted us? */
bool broker_knows_member(const struct broker *broker, uint64_t id);

/* May a message be taken? STATUS_DISK_FULL, STATUS_SHUTTING_DOWN, STATUS_OK. */
enum status broker_accepts_writes(const struct broker *broker);

#endif
