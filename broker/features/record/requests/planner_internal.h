/* Shared by the files of the planner. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PLANNER_INTERNAL_H
#define BROKER_FEATURES_RECORD_REQUESTS_PLANNER_INTERNAL_H

#include "broker/features/record/requests/planner.h"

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

/* Those of `nodes` that no `node remove` or unsafe recovery has taken out of the group. */
struct node_set plan_welcome_nodes(const struct planning *planning,
                                   const struct topology_group *group, struct node_set nodes);
/* As placement_choose(), for a replica that the group needs. A node that was taken out of it is the
 * last choice unless it adds a rack, and the plan notes it. */
unsigned plan_choose(struct planning *planning, const struct topology_group *group,
                     const struct node_set *candidates, const struct node_set *replicas);

/* planner_rebalance.c: appends moves. True if it changed a group's intended count. */
bool plan_rebalance(struct planning *planning);

/* planner_pins.c */
void plan_pin(struct planning *planning);
/* Of all groups, if the change names none. */
void plan_unpin(struct planning *planning);

#endif
