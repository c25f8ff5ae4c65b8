/* Decides whether a former replica's log can be deleted safely: whether it holds only what its
 * group has, or gave up. Old disk images have the group's id and epoch, and may acknowledge
 * messages before they hear of a move or retirement. So the log is compared with the node's
 * "departure", the moment when it left the group (decision 0088). Pure. */
#ifndef BROKER_HOST_STORAGE_DEPARTURE_H
#define BROKER_HOST_STORAGE_DEPARTURE_H

#include "common/remoting/cluster/topology.h"

enum departure_proof {
    DEPARTURE_UNKNOWN,
    /* Release 0.3 recorded no departures, but the topology's operations give a `time_ms`. */
    DEPARTURE_INFERRED,
    /* The node has already deleted its replica once, so this directory is another one. */
    DEPARTURE_USED,
    /* The topology has the departure. The log must end by `term` and `time_ms`. */
    DEPARTURE_RECORDED,
    DEPARTURE_SEEN,     /* This process ran the replica until the node left the group. */
    DEPARTURE_CANCELED, /* Adding the group was canceled. The log must never have had a message. */
};

struct departure {
    enum departure_proof proof;
    bool alone; /* With DEPARTURE_SEEN: this was the group's only replica. */
    /* The group's term when the node left; 0 allows any. `time_ms` is the log's time then. */
    uint64_t term;
    uint64_t time_ms;
};

/* Facts about the end of a former replica's log, which decide whether it may be deleted. */
struct departed_log {
    bool sole; /* The log names no other voter. */
    uint64_t term;
    uint64_t time_ms;
    bool guest;  /* The log does not name this node as a voter. */
    bool unused; /* The log is known never to have had a message. */
};

/* If the node is about to leave the group, because the group is being retired or a move is ending,
 * returns the group's number of replicas. Otherwise returns 0. */
unsigned departure_impending(const struct topology *topology, const struct topology_group *group,
                             uint64_t node);
/* Determines what is known of the moment when the node left the group. `impending` is
 * departure_impending() for the last topology that this process had before then, or 0. */
struct departure departure_of(const struct topology *topology, const struct topology_group *group,
                              uint64_t node, unsigned impending);
/* Whether a move of the group to this node is waiting for the node to remove its old data of that
 * group. */
bool departure_makes_way(const struct topology *topology, int32_t group, uint64_t node);
bool departure_covers(const struct departure *departure, const struct departed_log *log);

#endif
