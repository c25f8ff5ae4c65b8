/* Whether a former replica can hold only what its group has, or gave up. Old disk images have the
 * group's id and epoch, and may acknowledge messages before they hear of a move or retirement.
 * Pure. */
#ifndef BROKER_HOST_STORAGE_DEPARTURE_H
#define BROKER_HOST_STORAGE_DEPARTURE_H

#include "common/remoting/topology.h"

struct departure {
    unsigned drained;   /* departure_drained() of the last topology before a retirement; else 0. */
    uint64_t latest_ms; /* departure_latest_ms() */
};

/* The number of the group's replicas, if the node has one and they take no sends; else 0. */
unsigned departure_drained(const struct topology_group *group, uint64_t node);
/* The log time by which the group's former replicas had left it; UINT64_MAX if that is open. */
uint64_t departure_latest_ms(const struct topology *topology, const struct topology_group *group);
/* By its own log, the replica is the `sole` voter or not, and last wrote at `written_ms`. */
bool departure_covers(const struct departure *departure, bool sole, uint64_t written_ms);

#endif
