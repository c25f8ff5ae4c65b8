#include "broker/host/storage/departure.h"

unsigned departure_impending(const struct topology *topology, const struct topology_group *group,
                             uint64_t node)
{
    bool leaves = group->state != GROUP_ACTIVE && group->state != GROUP_CLOSING;
    for (size_t i = 0; i < topology->move_count; i++) {
        const struct topology_move *move = &topology->moves[i];
        leaves |= move->group == group->number && move->phase >= MOVE_HANDING &&
                  node == (move->phase == MOVE_REVERTING ? move->to : move->from);
    }
    return leaves && node_set_has(&group->replicas, node) ? node_set_count(&group->replicas) : 0;
}

static bool may_have_caused(const struct topology_operation *operation,
                            const struct topology_group *group, uint64_t node)
{
    if (operation->kind == KIND_DECOMMISSION) {
        return operation->subject == (int32_t)node;
    }
    // Adding a group counts too unless it was completed, because a canceled addition retires the
    // group.
    bool takes = operation->kind != KIND_ADD_GROUP || operation->state != OPERATION_DONE;
    return operation->kind == KIND_REBALANCE || (takes && operation->subject == group->number);
}

static bool has_noted_departures(const struct topology *topology,
                                 const struct topology_group *group)
{
    bool noted = node_set_count(&group->freed) > 0;
    for (size_t i = 0; i < topology->departure_count; i++) {
        noted |= topology->departures[i].group == group->number;
    }
    return noted;
}

bool departure_makes_way(const struct topology *topology, int32_t group, uint64_t node)
{
    bool cleared = false;
    for (size_t i = 0; i < topology->move_count; i++) {
        const struct topology_move *move = &topology->moves[i];
        cleared |= move->group == group && move->to == node && move->phase == MOVE_CLEARING;
    }
    return cleared;
}

/* Estimates a departure that was not recorded: the node cannot have left the group before the first
 * operation that may have made it leave. */
static struct departure infer(const struct topology *topology, const struct topology_group *group,
                              uint64_t node)
{
    // No time limit: this group moves without operations, and has no messages.
    if (group->number == METADATA_NUMBER) {
        return (struct departure){.proof = DEPARTURE_INFERRED, .time_ms = UINT64_MAX};
    }
    bool complete = topology->operation_count > 0 && topology->operations[0].id == 1;
    if (!complete || departure_makes_way(topology, group->number, node) ||
        (group->state == GROUP_RETIRED && has_noted_departures(topology, group))) {
        return (struct departure){.proof = DEPARTURE_UNKNOWN};
    }
    for (size_t i = 0; i < topology->operation_count; i++) {
        const struct topology_operation *operation = &topology->operations[i];
        bool retires = operation->kind == KIND_RETIRE_GROUP || operation->kind == KIND_ADD_GROUP;
        if (may_have_caused(operation, group, node)) {
            return (struct departure){.proof = DEPARTURE_INFERRED,
                                      .time_ms =
                                          retires ? operation->ended_ms : operation->began_ms};
        }
    }
    return (struct departure){.proof = DEPARTURE_UNKNOWN};
}

/* Whether the group was retired by canceling its addition. No time limit fits then: its replicas
 * keep writing entries until they hear of it, and it may even have served, if the cluster record
 * has lost entries. */
static bool addition_was_canceled(const struct topology *topology,
                                  const struct topology_group *group)
{
    bool canceled = false;
    for (size_t i = 0; i < topology->operation_count; i++) {
        const struct topology_operation *operation = &topology->operations[i];
        canceled |= operation->kind == KIND_ADD_GROUP && operation->subject == group->number &&
                    operation->state == OPERATION_CANCELED;
    }
    return canceled && group->state == GROUP_RETIRED;
}

struct departure departure_of(const struct topology *topology, const struct topology_group *group,
                              uint64_t node, unsigned impending)
{
    const struct topology_departure *recorded = topology_departure(topology, group->number, node);
    if (node_set_has(&group->freed, node)) {
        return (struct departure){.proof = DEPARTURE_USED};
    }
    // A departure with term and time 0 also marks a canceled addition, because the cluster record
    // forgets an operation sooner than a departure.
    if ((recorded != NULL && recorded->term == 0 && recorded->time_ms == 0) ||
        addition_was_canceled(topology, group)) {
        return (struct departure){.proof = DEPARTURE_CANCELED};
    }
    // If this process saw the node leave, a retirement's time limit is not applied: a retired
    // group's replicas write entries until they hear of it, but accept no messages.
    if (impending > 0 && (recorded == NULL || recorded->term == 0)) {
        return (struct departure){.proof = DEPARTURE_SEEN, .alone = impending == 1};
    }
    if (recorded == NULL) {
        return infer(topology, group, node);
    }
    return (struct departure){
        .proof = DEPARTURE_RECORDED, .term = recorded->term, .time_ms = recorded->time_ms};
}

bool departure_covers(const struct departure *departure, const struct departed_log *log)
{
    // A non-voter's log is always safe to delete, because the voters have all that it has. A
    // removed node that resyncs can get such a log at any time.
    if (log->guest) {
        return true;
    }
    if (departure->proof == DEPARTURE_CANCELED) {
        return log->unused;
    }
    // Keep a log that names no other voter: a replica that really moved has logged its successor as
    // one.
    if (log->sole && !departure->alone) {
        return false;
    }
    bool dated = departure->proof == DEPARTURE_RECORDED || departure->proof == DEPARTURE_INFERRED;
    return departure->proof == DEPARTURE_SEEN ||
           (dated && log->time_ms <= departure->time_ms &&
            (departure->term == 0 || log->term <= departure->term));
}
