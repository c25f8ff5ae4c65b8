/* The agent's view of one broker group's replicas: what each nameserver lists, and what the agent
 * has found itself. From these it chooses the replica that gets the requests. Pure; times are in
 * milliseconds. */
#ifndef ADMIN_AGENT_REPLICAS_H
#define ADMIN_AGENT_REPLICAS_H

#include "common/base/host.h"

enum {
    AGENT_REPLICAS_MAX = 12,
    /* An election is over by then, and a move to a follower would only cost a second move. */
    REPLICA_ELECTION_MS = 1000,
    REPLICA_REJECTION_MS = 2000, /* How long a rejection counts against a replica. */
};

/* A set of nameservers, by the bits of their places. */
typedef uint32_t nameserver_set;

struct agent_replica {
    struct host host;
    nameserver_set listed; /* As a master, or as a follower that passes requests on. */
    nameserver_set named;  /* As the master. */
    uint64_t named_order;  /* Higher if a nameserver has begun to name it later. */
    uint64_t named_ms;     /* When one last did. */
    uint64_t rejected_ms;  /* When it last had no leader for a request; 0: never. */
    bool unreachable;
};

/* A replica keeps its index until no nameserver lists it. Zeroed, it is empty. */
struct agent_replicas {
    size_t count;
    struct agent_replica all[AGENT_REPLICAS_MAX];
    uint64_t last_order;
};

/* What a nameserver lists of the group. */
struct replica_listing {
    size_t count;
    struct host hosts[AGENT_REPLICAS_MAX];
    bool has_master; /* It is the first. */
};

/* Replaces what that nameserver listed before, and keeps the replica at `current` in any case.
 * True if it names another master than before, or none any more. */
bool replicas_take(struct agent_replicas *replicas, size_t nameserver,
                   const struct replica_listing *listing, struct host current, uint64_t now_ms);

/* NULL if it is unknown. Borrows until the next replicas_take(). */
struct agent_replica *replicas_find(struct agent_replicas *replicas, struct host host);

/* The master that most of these nameservers name; NULL if they name none. */
const struct agent_replica *replicas_master(const struct agent_replicas *replicas,
                                            nameserver_set heard);

/* That master if it can be reached, or else a follower; `current` if there is no better. */
struct host replicas_choose(struct agent_replicas *replicas, nameserver_set heard,
                            struct host current, uint64_t now_ms);

#endif
