/* The leader's table of other broker groups: where they are, and whether they run raftmq.
 *
 * The leader probes each group, and at feature level 3 logs what it learns, together with the time
 * of that group's log (claims.h). A failed probe changes nothing and is repeated. Private to
 * twin_holders.c; loop thread only. */
#ifndef BROKER_CORE_TXN_PEER_GROUPS_H
#define BROKER_CORE_TXN_PEER_GROUPS_H

#include "broker/machine/transactions/claims.h"
#include "common/base/host.h"
#include "common/remoting/body_route.h"

enum { PEER_OPERATION_SIZE_ABOUT = 32 + NAME_MAX_SIZE };

struct broker;

/* Owned by the table; valid until the next refresh or drop. */
struct peer_group {
    struct map_node node; /* By name. */
    struct name name;
    enum peer_kind kind;
    bool configured;  /* In the `groups` setting. */
    bool recorded;    /* In the cluster record, and past its start. */
    bool retired;     /* By the record: nobody asks it any more. */
    bool may_hold;    /* False while a group of our cluster has not responded to us as a node. */
    uint32_t turn;    /* Selects the replica to ask. */
    struct host near; /* Its replica on this node, by the record if there is one; port 0: none. */
    uint64_t near_from_ms; /* Monotonic; that one has failed, and is avoided until then. */
    /* private from here */
    size_t registered_count;
    struct host registered[MEMBERS_MAX];
    size_t placed_count;
    struct host placed[MEMBERS_MAX]; /* Its replicas by the record, which lists it longer. */
    struct host own;                 /* Its replica on this node; port 0: none. */
    struct host foreign;             /* Where a foreign broker responded. */
    bool probing;
    bool logging;
    uint64_t probe_ms;   /* Monotonic; no probe begins earlier. */
    int64_t commits;     /* How many it has made, */
    uint64_t counted_ms; /* and its log's time when it first reported so many. */
};

/* Zeroed but for the broker, it is empty and valid. */
struct peer_groups {
    struct broker *broker;
    struct map table;
    uint64_t term;     /* In which the table was begun. */
    uint64_t revision; /* Of the topology that it has taken. */
};

enum peer_sighting {
    SEEN_ELSEWHERE, /* Under another cluster name: only updates the addresses of a known group. */
    SEEN_IN_CLUSTER,
    SEEN_IN_ROUTE,
};

void peer_groups_close(struct peer_groups *groups);

/* Adds the groups of the settings, the record and the log. In a new term at level 3, it begins
 * anew. */
void peer_groups_refresh(struct peer_groups *groups);
/* Takes what a nameserver says; copies. False if the table is full or the name is invalid. */
bool peer_groups_note(struct peer_groups *groups, const struct broker_data *data,
                      enum peer_sighting sighting);
/* True if claims ask that group. Otherwise its own probe, if it has failed, is due again. */
bool peer_groups_probed_by(struct peer_groups *groups, struct slice name);
/* Starts the probes that are due, and logs what the log lacks. */
void peer_groups_tick(struct peer_groups *groups);

/* NULL if there is none. */
struct peer_group *peer_groups_find(const struct peer_groups *groups, struct slice name);
/* Harmless if there is none. */
void peer_groups_drop(struct peer_groups *groups, struct slice name);

/* Any replica relays to its leader. Port 0: no address is known. */
struct host peer_group_host(const struct peer_group *group);

#endif
