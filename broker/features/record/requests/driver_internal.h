/* The context of one driver_step(), and the functions that the driver's source files share. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_DRIVER_INTERNAL_H
#define BROKER_FEATURES_RECORD_REQUESTS_DRIVER_INTERNAL_H

#include "broker/features/record/requests/driver.h"

struct driving {
    struct topology *topology;
    struct sightings *sightings;
    struct waits *waits;
    uint64_t clock_ms;
    uint64_t revision; /* The revision that the topology will have if this step changes it. */
    bool changed;
};

/* Notes what an operation is waiting for. Only the first reason in a step is kept. */
void driver_wait(struct driving *driving, uint32_t operation, const char *format, ...)
    PRINTF_LIKE(3, 4);

/* Updates the topology with the reported nodes, groups and memberships (driver_adopt.c). */
void driver_adopt(struct driving *driving);
/* Adds a move for the metadata group if it lacks a voter or has one on the wrong node. */
void driver_place_metadata(struct driving *driving);

/* A departure permits a node to delete its data of a group that it has left
 * (driver_departures.c). */
/* Records that the node has left the group as of `report`, which is NULL if the group is being
 * retired. An earlier departure of that node is kept instead. */
void driver_depart(struct driving *driving, const struct topology_group *group, unsigned node,
                   const struct group_report *report);
/* Ends the departures of the nodes that report having deleted their data. Call it first in a
 * step. */
void driver_end_departures(struct driving *driving);
/* Drops the departures of the nodes that are members of their group again. Call it last in a
 * step. */
void driver_revoke_departures(struct driving *driving);

/* A group's intent is its intended replica count and its pinned leader (driver_intent.c). */
/* Records the intended replica counts that are not known yet, and unpins leaders whose node has
 * left the group. */
void driver_keep_intents(struct driving *driving);
/* Updates the group's intended replica count after a move that added or removed a replica, which
 * `report` shows to be complete. `operation` may be NULL. */
void driver_note_resize(struct topology_group *group, const struct topology_operation *operation,
                        const struct topology_move *move, const struct group_report *report);

/* Advances each replica move by at most one phase, and removes those that have ended
 * (driver_moves.c). */
void driver_advance_moves(struct driving *driving);
/* Returns the group's move that is past MOVE_WAITING; NULL if there is none. */
const struct topology_move *driver_active_move(const struct topology *topology, int32_t group);
struct node_set report_members(const struct group_report *report);

/* Drops the group's active move and cancels its operation. Use it when a recovery has replaced the
 * membership for which the move was planned. */
void driver_abandon_move(struct topology *topology, int32_t group);

#endif
