/* The context of one plan_change(), and the functions that the planner's source files share. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PLANNER_INTERNAL_H
#define BROKER_FEATURES_RECORD_REQUESTS_PLANNER_INTERNAL_H

#include "broker/features/record/requests/planner.h"

struct planning {
    struct topology *topology;
    /* The topology as it will be after all moves, including those planned so far. */
    struct topology *projected;
    const struct sightings *sightings;
    const struct change *change;
    struct plan *plan;
    /* The operation that is being planned; NULL until one is begun or found. */
    struct topology_operation *operation;
};

void plan_note(struct planning *planning, enum note_kind kind, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Appends a move of `group`, which must point into planning->projected, and warns if the move
 * lowers fault tolerance. Returns false if the move cannot be added. */
bool plan_move(struct planning *planning, struct topology_group *group, unsigned from, unsigned to);

/* Returns `nodes` without those that `node remove` or an unsafe recovery has taken out of the
 * group. */
struct node_set plan_welcome_nodes(const struct planning *planning,
                                   const struct topology_group *group, struct node_set nodes);
/* Chooses a node for a replica that the group needs, like placement_choose(). A node that was taken
 * out of the group is chosen only as a last resort or if it adds a rack, and the plan then says
 * so. */
unsigned plan_choose(struct planning *planning, const struct topology_group *group,
                     const struct node_set *candidates, const struct node_set *replicas);

/* Appends the moves of a rebalance (planner_rebalance.c). Returns true if it changed a group's
 * intended replica count. */
bool plan_rebalance(struct planning *planning);

/* Pins a group's leadership to the node that the command names (planner_pins.c). */
void plan_pin(struct planning *planning);
/* Unpins the leader of the group that the command names, or of all groups if it names none. */
void plan_unpin(struct planning *planning);

#endif
