/* Finds out which replicas of a broker group the agent can reach.
 *
 * Silence alone proves nothing: a long poll hears nothing from a healthy broker, and a send hears
 * little from a broker with a slow disk. So the agent sends a quiet replica, on a separate
 * connection, a request that every broker rejects at once and without credentials. Loop thread
 * only. */
#ifndef ADMIN_AGENT_PROBES_H
#define ADMIN_AGENT_PROBES_H

#include "admin/agent/agent.h"
#include "admin/agent/replicas.h"

/* A zeroed probe is idle. The struct must not move. */
struct agent_probe {
    struct agent_replica *replica;
    struct conn *conn;
    struct host host; /* The address that `conn` was dialed to. */
    /* How long the replica has been silent. It is counted in ticks and not by the clock, so that a
     * pause of the agent itself does not count. */
    uint32_t quiet_ticks;
};

/* Call every AGENT_TICK_MS while the replica is to be probed. Sets replica->unreachable if the
 * replica stays silent. */
void probe_tick(struct agent_probe *probe, struct agent *agent, struct agent_replica *replica,
                bool encrypted);
/* Call when a frame arrives from the replica, on any connection. */
void probe_on_heard(struct agent_probe *probe, struct agent_replica *replica);
/* Makes the probe idle. Does nothing if it already is. */
void probe_stop(struct agent_probe *probe);

#endif
