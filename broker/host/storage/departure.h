/* Whether a former replica can hold only what its group has, or gave up. Old disk images have the
 * group's id and epoch, and may acknowledge messages before they hear of a move or retirement.
 * Pure. */
#ifndef BROKER_HOST_STORAGE_DEPARTURE_H
#define BROKER_HOST_STORAGE_DEPARTURE_H

#include "common/remoting/cluster/topology.h"

enum departure_proof {
    DEPARTURE_UNKNOWN,
    DEPARTURE_INFERRED, /* Release 0.3 notes none, but its operations give a `time_ms`. */
    DEPARTURE_USED,     /* The node has deleted its copy before, so this is another one. */
    DEPARTURE_RECORDED, /* The log must end by `term` and `time_ms`. */
    DEPARTURE_SEEN,     /* This process ran the replica until it left. */
    DEPARTURE_CANCELED, /* The group's addition was. The log must never have had a message. */
};

struct departure {
    enum departure_proof proof;
    bool alone;    /* Seen: it was the group's only replica. */
    uint64_t term; /* As in struct topology_departure, as is the time. */
    uint64_t time_ms;
};

/* How the log of a former replica ends. */
struct departed_log {
    bool sole; /* It names no other voter. */
    uint64_t term;
    uint64_t time_ms;
    bool guest;  /* It does not name this node as a voter. */
    bool unused; /* It is known never to have had a message. */
};

/* The number of the group's replicas, if the node has one that is about to leave: the group is
 * drained, or a move is at its end. Else 0. */
unsigned departure_impending(const struct topology *topology, const struct topology_group *group,
                             uint64_t node);
/* `impending` is from the last topology that this process had before the node left; else 0. */
struct departure departure_of(const struct topology *topology, const struct topology_group *group,
                              uint64_t node, unsigned impending);
/* Whether a move to the node waits until it has nothing of the group. */
bool departure_makes_way(const struct topology *topology, int32_t group, uint64_t node);
bool departure_covers(const struct departure *departure, const struct departed_log *log);

#endif
