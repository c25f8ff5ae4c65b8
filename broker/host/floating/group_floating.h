/* A replica's part in floating addresses. It tells the address watcher whether it serves, offers an
 * address of its host to the nameservers, and ends the connections of one that leaves. Loop thread
 * only. */
#ifndef BROKER_HOST_FLOATING_GROUP_FLOATING_H
#define BROKER_HOST_FLOATING_GROUP_FLOATING_H

#include "broker/host/rules/floating_signals.h"
#include "common/remoting/json_text.h"

struct group_host;

/* Valid when zeroed. */
struct group_floating {
    floating_set held; /* As of the last tick. */
    /* The last connection to a leader on which a forwarded batch got no response, its term, and the
     * monotonic time until which that counts against this replica. */
    uint64_t silent_connection;
    uint64_t silent_term;
    uint64_t silent_until_ms;
};

/* `ready`: the replica passes /readyz, or would without a drain or an election. It then counts as
 * serving for another `grace_ms`. */
void group_floating_tick(struct group_host *host, bool ready, uint64_t grace_ms, uint64_t now);

/* The state of the broker group's own address on this host; HOLDING_FREE if it has none. */
enum holding_state group_floating_state(const struct group_host *host);

/* Adds the member "floating" to the status, if the node has floating addresses. */
void group_floating_describe(const struct group_host *host, struct json_writer *json);

#endif
