/* The agent stands beside an application as its nameserver and its brokers. It follows each broker
 * group's master, and repeats what a lost one has not answered (decision 0101).
 *
 * Loop thread only, but for agent.stats. */
#ifndef ADMIN_AGENT_AGENT_H
#define ADMIN_AGENT_AGENT_H

#include "common/base/map.h"
#include "common/base/random.h"
#include "common/net/conn_share.h"
#include "common/net/listener.h"

enum {
    AGENT_SERVERS_MAX = 16,
    AGENT_CONNECTIONS_MAX = 4096,
    AGENT_HELD_MAX = 64 * 1024 * 1024, /* Bytes of what it may have to repeat or deliver. */
    AGENT_TICK_MS = 20,
    AGENT_HOLD_DEFAULT_MS = 2500, /* A stock producer then has time to try another broker group. */
};

struct agent_servers {
    size_t count;
    struct host hosts[AGENT_SERVERS_MAX];
};

/* A connection to a server is encrypted if the application's is, or `always`. */
struct agent_tls {
    struct tls *accepted; /* Both are borrowed for life, and may be NULL. */
    struct tls *dialed;
    bool always;
};

struct agent_options {
    uv_loop_t *loop;
    const struct log *log;
    struct random random;
    struct host listen; /* An address that the application can dial. */
    struct agent_servers nameservers;
    struct agent_tls tls;
    uint64_t hold_ms; /* How long a request waits for a master. */
};

/* Name, and description. A name that ends in _total only grows. */
// clang-format off
#define AGENT_STATS(X)                                                                             \
    X(connections, "Connections of applications.")                                                 \
    X(held_bytes, "Memory of the requests under way.")                                             \
    X(broker_groups, "Broker groups that have an address at the agent.")                           \
    X(nameserver_up, "1 if a nameserver has answered the last poll.")                              \
    X(requests_total, "Requests of applications to brokers and gateways.")                         \
    X(repeats_total, "Requests that were sent again.")                                             \
    X(failures_total, "Requests that the agent gave up or had no memory for.")                     \
    X(unknown_outcomes_total, "Those among them that may have taken effect.")                      \
    X(master_changes_total, "Moves to another replica of a broker group.")                         \
    X(gateway_losses_total, "Connections to gRPC gateways that broke or fell silent.")
// clang-format on

struct agent_stats {
#define AGENT_STAT_MEMBER(name, help) _Atomic uint64_t name;
    AGENT_STATS(AGENT_STAT_MEMBER)
#undef AGENT_STAT_MEMBER
};

enum agent_state {
    AGENT_SERVING,
    AGENT_DRAINING,
    AGENT_PARTING, /* It rejects pulls, whose consumers would otherwise wait for their timeout. */
    AGENT_CLOSED,
};

struct agent {
    struct agent_options options;
    struct agent_stats stats;
    enum agent_state state;
    size_t open_changes;   /* Sends and decisions under way. */
    uint64_t parted_ms;    /* When it may close, if it is parting. */
    uint64_t rejoining_ms; /* Until then, a consumer may be in a rebalance that rejoin.h began. */
    struct conn_share share;
    uv_timer_t timer;
    struct agent_directory *directory;
    struct map groups;
    struct list sessions;
};

/* Errors: STATUS_IO  it cannot listen; nothing is open. */
WARN_UNUSED enum status agent_open(struct agent *agent, const struct agent_options *options);
/* From the first call on, it passes no new send on. True when those under way have ended, and
 * consumers have been told. */
bool agent_drain(struct agent *agent);
/* Ends all that keeps the loop running. Free the agent once the loop has returned. */
void agent_close(struct agent *agent);
void agent_free(struct agent *agent);

static inline uint64_t agent_now(const struct agent *agent)
{
    return uv_now(agent->options.loop);
}

#endif
