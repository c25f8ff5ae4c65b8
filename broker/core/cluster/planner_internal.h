/* Shared by the files of the planner. */
#ifndef BROKER_CORE_CLUSTER_PLANNER_INTERNAL_H
#define BROKER_CORE_CLUSTER_PLANNER_INTERNAL_H

#include "broker/core/cluster/planner.h"

struct planning {
    struct topology *topology;
    struct topology *projected; /* As it will be after all moves, the planned ones included. */
    const struct sightings *sightings;
    const struct change *change;
    struct plan *plan;
    struct topology_operation *operation; /* NULL until there is one. */
};

void plan_note(struct planning *planning, enum note_kind kind, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Appends a move of `group`, which belongs to the projection, and warns if it lowers fault
 * tolerance. False if there is no room for it. */
bool plan_move(struct planning *planning, struct topology_group *group, unsigned from, unsigned to);

/* planner_rebalance.c: appends moves. True if it changed a group's intended count. */
bool plan_rebalance(struct planning *planning);

/* planner_pins.c */
void plan_pin(struct planning *planning);
/* Of all groups, if the change names none. */
void plan_unpin(struct planning *planning);

#endif
