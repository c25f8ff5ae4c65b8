/* The broker groups that the agent knows: the master of each, and the agent's address for it.
 *
 * That address follows from the group's name alone. Applications keep their routes through a
 * restart of the agent, and a request does not name its group. Loop thread only. */
#ifndef ADMIN_AGENT_GROUPS_H
#define ADMIN_AGENT_GROUPS_H

#include "admin/agent/agent.h"
#include "common/base/name.h"
#include "common/remoting/serial.h"

enum { AGENT_GROUPS_MAX = 1024, AGENT_GROUP_PORTS = 1000 };

enum agent_group_state {
    GROUP_UNBOUND, /* Routes name its own addresses, until the agent can listen. */
    GROUP_SERVED,
    GROUP_AMBIGUOUS, /* Another group's name gives the same address, so neither uses it. */
};

struct agent_group {
    struct map_node node;
    struct agent *agent;
    struct name name;
    enum agent_group_state state;
    struct host address;
    struct host master;
    uint64_t listed_ms; /* When a nameserver last named a master. */
    struct listener listener;
    struct listener vip_listener; /* Open if its port is not 0. */
    struct numbering numbering;
};

/* On IPv4 loopback another loopback address with the same port, and otherwise one of the next
 * AGENT_GROUP_PORTS ports. Pure. */
struct host agent_group_address(struct host listen, struct slice name);

/* Takes the masters from a ClusterInfo. False if it names none. */
bool agent_groups_follow(struct agent *agent, struct slice cluster_info);
/* Appends a TopicRouteData with the agent's addresses. False if it cannot be read. */
bool agent_groups_rewrite_route(struct agent *agent, struct slice route, struct buf *out);

void agent_groups_close(struct agent *agent);
void agent_groups_free(struct agent *agent);

#endif
