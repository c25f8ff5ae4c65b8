/* The broker groups that the agent knows: the replicas of each, and the agent's address for it.
 *
 * That address follows from the group's name alone. Applications keep their routes through a
 * restart of the agent, and a request does not name its group. Loop thread only. */
#ifndef ADMIN_AGENT_GROUPS_H
#define ADMIN_AGENT_GROUPS_H

#include "admin/agent/probes.h"
#include "common/base/name.h"
#include "common/remoting/sends/serial.h"

enum { AGENT_GROUPS_MAX = 1024, AGENT_GROUP_PORTS = 1000 };

enum agent_group_state {
    GROUP_UNBOUND, /* Routes name its own addresses, until the agent can listen. */
    GROUP_SERVED,
    GROUP_AMBIGUOUS, /* Another group's name gives the same address, so neither uses it. */
};

enum agent_group_use { GROUP_UNUSED, GROUP_USED, GROUP_USED_WITH_TLS };

struct agent_group {
    struct map_node node;
    struct agent *agent;
    struct name name;
    enum agent_group_state state;
    struct host address;
    struct host master; /* Where requests go: a follower stands in for a master out of reach. */
    struct agent_replicas replicas;
    struct agent_probe probes[AGENT_REPLICAS_MAX]; /* By the index of their replica. */
    enum agent_group_use use;                      /* Since the last tick. */
    uint64_t listed_ms;                            /* When a nameserver last named a master. */
    struct listener listener;
    struct listener vip_listener; /* Open if its port is not 0. */
    struct numbering numbering;
};

/* On IPv4 loopback another loopback address with the same port, and otherwise one of the next
 * AGENT_GROUP_PORTS ports. Pure. */
struct host agent_group_address(struct host listen, struct slice name);

/* Takes a nameserver's response to GET_BROKER_CLUSTER_INFO. True if its masters have changed. */
bool agent_groups_follow(struct agent *agent, size_t nameserver, const struct command *response);
/* Probes replicas, and chooses among them by what these nameservers list. */
void agent_groups_tick(struct agent *agent, nameserver_set heard);
/* Of how many groups this nameserver names the master that most of those heard name. */
size_t agent_groups_agreeing(struct agent *agent, size_t nameserver, nameserver_set heard);
/* A frame has come from a replica; it has rejected a request for want of a master. */
void agent_group_on_heard(struct agent_group *group, struct host host);
void agent_group_on_rejected(struct agent_group *group, struct host host);
/* Appends a TopicRouteData with the agent's addresses. False if it cannot be read. */
bool agent_groups_rewrite_route(struct agent *agent, struct slice route, struct buf *out);

void agent_groups_close(struct agent *agent);
void agent_groups_free(struct agent *agent);

#endif
