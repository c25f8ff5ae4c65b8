/* Finds out which replicas of a broker group the agent can reach.
 *
 * A waiting pull hears nothing from a healthy broker, and a send little from one with a slow disk.
 * So a quiet replica is asked, on a connection of its own, a request that every broker rejects at
 * once and without credentials. Loop thread only. */
#ifndef ADMIN_AGENT_PROBES_H
#define ADMIN_AGENT_PROBES_H

#include "admin/agent/agent.h"
#include "admin/agent/replicas.h"

/* Zeroed, it is idle. It must not move. */
struct agent_probe {
    struct agent_replica *replica;
    struct conn *conn;
    struct host host; /* Of that connection. */
    /* In ticks and not by the clock, so that a pause of the agent itself does not count. */
    uint32_t quiet_ticks;
};

/* Every AGENT_TICK_MS while the replica is of interest. Sets its `unreachable`. */
void probe_tick(struct agent_probe *probe, struct agent *agent, struct agent_replica *replica,
                bool encrypted);
/* A frame has come from the replica, on any connection. */
void probe_on_heard(struct agent_probe *probe, struct agent_replica *replica);
/* Makes it idle. Harmless if it is. */
void probe_stop(struct agent_probe *probe);

#endif
