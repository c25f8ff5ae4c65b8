#include "admin/agent/probes.h"

#include "admin/agent/ends.h"
#include "common/remoting/codes.h"

enum {
    ASK_TICKS = 400 / AGENT_TICK_MS,
    /* The silence after which a replica is unreachable. Within a stock producer's 3 s timeout, the
     * agent can give up two replicas and use a third. */
    UNREACHABLE_TICKS = 1100 / AGENT_TICK_MS,
    /* A silent connection is replaced this often, because TCP's own retries become ever rarer. */
    REDIAL_TICKS = 5 * ASK_TICKS,
};

void probe_on_heard(struct agent_probe *probe, struct agent_replica *replica)
{
    probe->quiet_ticks = 0;
    replica->unreachable = false;
}

static void on_command(struct conn *conn, const struct command *command, struct slice frame)
{
    struct agent_probe *probe = conn_context(conn);
    (void)command;
    (void)frame;
    if (probe != NULL && host_equals(probe->host, probe->replica->host)) {
        probe_on_heard(probe, probe->replica);
    }
}

static void on_close(struct conn *conn, enum status why)
{
    struct agent_probe *probe = conn_context(conn);
    (void)why;
    if (probe != NULL) {
        server_drop(&probe->conn);
    }
}

void probe_stop(struct agent_probe *probe)
{
    server_drop(&probe->conn);
    probe->quiet_ticks = 0;
}

void probe_tick(struct agent_probe *probe, struct agent *agent, struct agent_replica *replica,
                bool encrypted)
{
    static const struct conn_events events = {on_command, on_close};
    if (!host_equals(probe->host, replica->host)) {
        probe_stop(probe);
    }
    probe->replica = replica;
    probe->host = replica->host;
    replica->unreachable |= ++probe->quiet_ticks >= UNREACHABLE_TICKS;
    if (probe->quiet_ticks % ASK_TICKS != 0) {
        return;
    }
    if (probe->quiet_ticks % REDIAL_TICKS == 0) {
        server_drop(&probe->conn);
    }
    if (probe->conn == NULL) {
        probe->conn = server_dial(agent, replica->host, &agent->options.tls, encrypted,
                                  (struct conn_options){.events = &events, .context = probe});
    }
    if (probe->conn != NULL) {
        struct command request;
        // Only nameservers serve this request, so a broker rejects it at once.
        command_init_request(&request, REQUEST_BROKER_HEARTBEAT, 1);
        conn_send_command(probe->conn, &request);
    }
}
