/* Shared by the files of the driver. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_DRIVER_INTERNAL_H
#define BROKER_FEATURES_RECORD_REQUESTS_DRIVER_INTERNAL_H

#include "broker/features/record/requests/driver.h"

struct driving {
    struct topology *topology;
    struct sightings *sightings;
    struct waits *waits;
    uint64_t clock_ms;
    uint64_t revision; /* The one that a change will have. */
    bool changed;
};

/* Notes what an operation waits for; the first reason stands. */
void driver_wait(struct driving *driving, uint32_t operation, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* driver_adopt.c */
void driver_adopt(struct driving *driving);
/* Gives the metadata group a move if it needs one. */
void driver_place_metadata(struct driving *driving);

/* driver_departures.c */
/* Notes that the node has left the group as of this report; NULL: the group is retired now. An
 * earlier departure stands. */
void driver_depart(struct driving *driving, const struct topology_group *group, unsigned node,
                   const struct group_report *report);
/* First in a step: ends those of nodes that have carried out the topology. */
void driver_end_departures(struct driving *driving);
/* Last in a step: a node that is a member again has none. */
void driver_revoke_departures(struct driving *driving);

/* driver_intent.c */
/* Records replica counts that are not known yet, and ends pins to nodes that have left. */
void driver_keep_intents(struct driving *driving);
/* For a move that this report shows to be complete. The operation may be NULL. */
void driver_note_resize(struct topology_group *group, const struct topology_operation *operation,
                        const struct topology_move *move, const struct group_report *report);

/* driver_moves.c */
void driver_advance_moves(struct driving *driving);
/* The group's move that has begun; NULL if there is none. */
const struct topology_move *driver_active_move(const struct topology *topology, int32_t group);
struct node_set report_members(const struct group_report *report);

/* Drops the group's active move, whose members are no longer those, and cancels its operation. */
void driver_abandon_move(struct topology *topology, int32_t group);

#endif
