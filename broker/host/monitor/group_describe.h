/* The answer to REQUEST_RAFTMQ_STATUS (docs/reference/requests.md): what one replica knows of its
 * group. */
#ifndef BROKER_HOST_MONITOR_GROUP_DESCRIBE_H
#define BROKER_HOST_MONITOR_GROUP_DESCRIBE_H

#include "broker/core/broker.h"
#include "broker/host/clients/group_clients.h"
#include "raft-glue/replica_host.h"

/* Append the JSON object. */
void group_describe(const struct broker *broker, const struct replica_host *replica,
                    const struct group_clients *clients, struct buf *out);

#endif
