/* Takes the topology one step further: it adopts what nodes and groups report, and advances the
 * operations. Everything durable is in the topology, so a new leader simply continues. Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_DRIVER_H
#define BROKER_FEATURES_RECORD_REQUESTS_DRIVER_H

#include "broker/features/record/requests/sightings.h"

enum { COPIES_MAX = 2 /* Moves that copy at the same time. */, WAIT_TEXT_SIZE = 400 };

/* What the running operations wait for. */
struct waits {
    size_t count;
    struct {
        uint32_t operation;
        char text[WAIT_TEXT_SIZE];
    } of[TOPOLOGY_OPERATIONS_MAX + 1];
};

/* True if it changed the topology, whose revision it then raises by one. It changes only the timers
 * of the sightings. `clock_ms` is the log's time. */
bool driver_step(struct topology *topology, struct sightings *sightings, uint64_t clock_ms,
                 struct waits *waits);

/* True if a group has reported a membership that the next step adopts. A plan made before that step
 * would count replicas that are gone, or miss new ones. */
bool driver_has_members_to_adopt(const struct topology *topology,
                                 const struct sightings *sightings);

/* What a group's leader is to do about its membership, given its latest report. */
enum member_order driver_order(const struct topology *topology, const struct topology_group *group,
                               const struct group_report *report, uint64_t *member);

/* Empty if the operation waits for nothing. Borrows from `waits`. */
const char *waits_of(const struct waits *waits, uint32_t operation);

#endif
