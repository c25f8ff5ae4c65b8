/* Chooses the store host in the messages of a Go client's pull (decision 0142).
 *
 * An orderly Go consumer sends a message that keeps failing to its store host, and its queue waits
 * until that succeeds. Other clients use the addresses of their routes. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_STORE_HOST_H
#define BROKER_CORE_CONSUME_STORE_HOST_H

#include "broker/core/channel/request.h"

/* Returns true if the client is to get the replica's externalAddress or stableAddress, and then
 * appends the messages with that store host to `out`. */
bool store_host_replace(const struct broker *broker, const struct reply_to *to,
                        struct slice messages, struct buf *out);

#endif
