/* Chooses the store host in the messages of a Go client's pull (decision 0142).
 *
 * An orderly Go consumer sends a message that keeps failing to its store host, and its queue waits
 * until that succeeds. Other clients use the addresses of their routes. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_STORE_HOST_H
#define BROKER_CORE_CONSUME_STORE_HOST_H

#include "broker/core/channel/request.h"
#include "common/base/map.h"
#include "common/base/security/proxy_protocol.h"

/* Valid when zeroed. The host sets the first three members. */
struct store_hosts {
    /* The route's externalAddress, or else its stableAddress, as IPv4. Address 0: none. */
    struct host alias;
    bool has_stable_address;
    struct proxy_list inner_networks;
    struct map outsiders; /* The addresses that have asked for external routes, oldest first. */
};

void store_hosts_close(struct store_hosts *hosts);

/* Takes the body of a nameserver's RAFTMQ_ROUTE_USERS. */
void store_hosts_note(struct store_hosts *hosts, struct slice body);

/* For a Go client. Returns true if it is to get the alias, and then appends the messages with that
 * store host to `out`. */
bool store_host_replace(const struct broker *broker, const struct reply_to *to,
                        struct slice messages, struct buf *out);

#endif
