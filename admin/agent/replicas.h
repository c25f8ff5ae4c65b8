/* The agent's view of one broker group's replicas: which ones each nameserver lists, and which ones
 * the agent can reach. From this view the agent chooses the replica that gets the requests. Pure;
 * times are in milliseconds. */
#ifndef ADMIN_AGENT_REPLICAS_H
#define ADMIN_AGENT_REPLICAS_H

#include "common/base/cluster/host.h"

enum {
    AGENT_REPLICAS_MAX = 12,
    /* How long the agent stays with a former master while no nameserver names a new one. An
     * election is over by then, so moving to a follower sooner would only cost a second move. */
    REPLICA_ELECTION_MS = 1000,
    REPLICA_REJECTION_MS = 2000, /* How long a rejection counts against a replica. */
};

/* A set of nameservers, with one bit for each nameserver's index. */
typedef uint32_t nameserver_set;

struct agent_replica {
    struct host host;
    /* The nameservers that list the replica, as the master or as a follower that forwards
     * requests. */
    nameserver_set listed;
    nameserver_set named; /* The nameservers that name the replica as the master. */
    /* Higher for the replica that a nameserver most recently began to name as the master. */
    uint64_t named_order;
    uint64_t named_ms; /* When a nameserver last named the replica as the master. */
    /* When the replica last rejected a request for lack of a leader; 0 if it never did. */
    uint64_t rejected_ms;
    bool unreachable;
};

/* A replica keeps its index until no nameserver lists it. A zeroed struct is empty. */
struct agent_replicas {
    size_t count;
    struct agent_replica all[AGENT_REPLICAS_MAX];
    uint64_t last_order;
};

/* The replicas of a broker group that one nameserver lists. */
struct replica_listing {
    size_t count;
    struct host hosts[AGENT_REPLICAS_MAX];
    bool has_master; /* If set, hosts[0] is the master. */
};

/* Replaces the previous listing of `nameserver`, but never forgets the replica at `current`.
 * Returns true if the nameserver names a different master than before, or has stopped naming
 * one. */
bool replicas_take(struct agent_replicas *replicas, size_t nameserver,
                   const struct replica_listing *listing, struct host current, uint64_t now_ms);

/* Returns NULL if no replica has that address. The result is valid until the next
 * replicas_take(). */
struct agent_replica *replicas_find(struct agent_replicas *replicas, struct host host);

/* Returns the master that most of the nameservers in `heard` name; NULL if they name none. */
const struct agent_replica *replicas_master(const struct agent_replicas *replicas,
                                            nameserver_set heard);

/* Returns the replica to send requests to: the master if it is reachable, or else a follower.
 * Returns `current` if no replica is better. */
struct host replicas_choose(struct agent_replicas *replicas, nameserver_set heard,
                            struct host current, uint64_t now_ms);

#endif
