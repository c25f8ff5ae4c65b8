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

struct departure departure_of(const struct topology *topology, const struct topology_group *group,
                              uint64_t node, unsigned impending)
{
    const struct topology_departure *recorded = topology_departure(topology, group->number, node);
    if (node_set_has(&group->freed, node)) {
        return (struct departure){.proof = DEPARTURE_USED};
    }
    // The replicas of a retired group write until they hear of it, but take no messages.
    if (impending > 0 && (recorded == NULL || recorded->term == 0)) {
        return (struct departure){.proof = DEPARTURE_SEEN, .alone = impending == 1};
    }
    if (recorded == NULL) {
        return (struct departure){.proof = DEPARTURE_UNKNOWN};
    }
    return (struct departure){
        .proof = DEPARTURE_RECORDED, .term = recorded->term, .time_ms = recorded->time_ms};
}

bool departure_covers(const struct departure *departure, const struct departed_log *log)
{
    // Its voters have what it has. A removed node that resyncs gets such a log at any time.
    if (log->guest) {
        return true;
    }
    // A replica that really moved has logged its successor as a voter.
    if (log->sole && !departure->alone) {
        return false;
    }
    return departure->proof == DEPARTURE_SEEN ||
           (departure->proof == DEPARTURE_RECORDED && log->time_ms <= departure->time_ms &&
            (departure->term == 0 || log->term <= departure->term));
}
