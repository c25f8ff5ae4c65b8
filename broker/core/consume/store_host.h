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
    enum { STABLE_NONE, STABLE_SET, STABLE_IS_EXTERNAL } stable; /* The route's stableAddress. */
    struct proxy_list inner_networks;
    struct map route_users; /* The addresses from which Go clients have asked for routes. */
};

void store_hosts_close(struct store_hosts *hosts);

/* Takes the body of a nameserver's RAFTMQ_ROUTE_USERS. */
void store_hosts_note(struct store_hosts *hosts, struct slice body);

/* For a Go client. Returns true if it is to get another store host than the replica's address, and
 * then appends the messages with that one to `out`. */
bool store_host_replace(const struct broker *broker, const struct reply_to *to,
                        struct slice messages, struct buf *out);

#endif
