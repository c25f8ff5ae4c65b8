/* The broker groups that the agent knows: the replicas of each, and the address at which the agent
 * listens for each.
 *
 * The address is derived from the group's name alone, because applications keep their routes
 * through a restart of the agent, and a request does not name its group. Loop thread only. */
#ifndef ADMIN_AGENT_GROUPS_H
#define ADMIN_AGENT_GROUPS_H

#include "admin/agent/probes.h"
#include "common/base/name.h"
#include "common/remoting/sends/serial.h"

enum { AGENT_GROUPS_MAX = 1024, AGENT_GROUP_PORTS = 1000 };

enum agent_group_state {
    /* The agent is not listening for the group yet, so routes name the brokers' own addresses. */
    GROUP_UNBOUND,
    GROUP_SERVED,
    /* Another group's name maps to the same address, so the agent serves neither group. */
    GROUP_AMBIGUOUS,
};

enum agent_group_use { GROUP_UNUSED, GROUP_USED, GROUP_USED_WITH_TLS };

struct agent_group {
    struct map_node node;
    struct agent *agent;
    struct name name;
    enum agent_group_state state;
    struct host address;
    /* The replica that gets the requests: the master, or a follower if the master is
     * unreachable. */
    struct host master;
    struct agent_replicas replicas;
    struct agent_probe probes[AGENT_REPLICAS_MAX]; /* One probe for each entry of replicas.all. */
    enum agent_group_use use; /* Whether any session has used the group since the last tick. */
    uint64_t listed_ms;       /* When a nameserver last named a master. */
    struct listener listener;
    /* On the port of RocketMQ's VIP channel. Open if its port is not 0. */
    struct listener vip_listener;
    struct numbering numbering;
};

/* Returns the agent's address for the broker group `name`. If `listen` is on IPv4 loopback, that is
 * another loopback address with the same port; otherwise it is one of the next AGENT_GROUP_PORTS
 * ports. Pure. */
struct host agent_group_address(struct host listen, struct slice name);

/* Updates the groups from a nameserver's response to GET_BROKER_CLUSTER_INFO. Returns true if the
 * masters that this nameserver names have changed. */
bool agent_groups_follow(struct agent *agent, size_t nameserver, const struct command *response);
/* Probes the replicas, and chooses each group's replica from those that the nameservers in `heard`
 * list. */
void agent_groups_tick(struct agent *agent, nameserver_set heard);
/* Counts the broker groups for which `nameserver` names the same master as most of the nameservers
 * in `heard`. */
size_t agent_groups_agreeing(struct agent *agent, size_t nameserver, nameserver_set heard);
/* Call the first when any frame arrives from the replica at `host`, and the second when that
 * replica rejects a request because it has no master. */
void agent_group_on_heard(struct agent_group *group, struct host host);
void agent_group_on_rejected(struct agent_group *group, struct host host);
/* Appends `route`, a TopicRouteData, to `out` with the agent's addresses in place of the brokers'.
 * Returns false if the route cannot be parsed. */
bool agent_groups_rewrite_route(struct agent *agent, struct slice route, struct buf *out);

void agent_groups_close(struct agent *agent);
void agent_groups_free(struct agent *agent);

#endif
