/* The driver takes the topology one step further: it adopts the reports of nodes and broker groups,
 * and advances the running operations. All durable state is in the topology, so a new controller
 * simply continues. Pure. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_DRIVER_H
#define BROKER_FEATURES_RECORD_REQUESTS_DRIVER_H

#include "broker/features/record/requests/sightings.h"

/* COPIES_MAX is the most moves of broker groups that may resync a replica at the same time. */
enum { COPIES_MAX = 2, WAIT_TEXT_SIZE = 400 };

/* For each running operation, a text that tells the operator what it is waiting for. */
struct waits {
    size_t count;
    struct {
        uint32_t operation;
        char text[WAIT_TEXT_SIZE];
    } of[TOPOLOGY_OPERATIONS_MAX + 1];
};

/* Advances the topology by one step. Returns true if that changed the topology, and then raises its
 * revision by one. In `sightings` it changes only the timers. `clock_ms` is the log's time. */
bool driver_step(struct topology *topology, struct sightings *sightings, uint64_t clock_ms,
                 struct waits *waits);

/* True if a group has reported a membership that the next step adopts. A plan made before that step
 * would count replicas that are gone, or miss new ones. */
bool driver_has_members_to_adopt(const struct topology *topology,
                                 const struct sightings *sightings);

/* Returns the membership change that a group's leader should make next, given its latest report.
 * *member is the node that the change concerns. */
enum member_order driver_order(const struct topology *topology, const struct topology_group *group,
                               const struct group_report *report, uint64_t *member);

/* Returns the text that says what an operation is waiting for; empty if it is not waiting. Borrows
 * from `waits`. */
const char *waits_of(const struct waits *waits, uint32_t operation);

#endif
