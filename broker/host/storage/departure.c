#include "broker/host/storage/departure.h"

/* The source of a move writes until the move ends, by another log's clock. */
enum { SKEW_MS = 60000 };

unsigned departure_drained(const struct topology_group *group, uint64_t node)
{
    bool takes_sends = group->state == GROUP_ACTIVE || group->state == GROUP_CLOSING;
    return !takes_sends && node_set_has(&group->replicas, node) ? node_set_count(&group->replicas)
                                                                : 0;
}

uint64_t departure_latest_ms(const struct topology *topology, const struct topology_group *group)
{
    bool retired = group->state == GROUP_RETIRED;
    bool open = group->number == METADATA_NUMBER; // It moves without an operation.
    uint64_t latest_ms = 0;
    for (size_t i = 0; i < topology->operation_count; i++) {
        const struct topology_operation *operation = &topology->operations[i];
        bool of_nodes = operation->kind == KIND_DECOMMISSION || operation->kind == KIND_REBALANCE;
        if (!retired || (!of_nodes && operation->subject == group->number)) {
            open |=
                operation->state == OPERATION_RUNNING || operation->state == OPERATION_CANCELING;
            latest_ms = operation->ended_ms > latest_ms ? operation->ended_ms : latest_ms;
        }
    }
    if (retired) {
        return latest_ms;
    }
    return open || latest_ms == 0 ? UINT64_MAX : latest_ms + SKEW_MS;
}

bool departure_covers(const struct departure *departure, bool sole, uint64_t written_ms)
{
    // A replica that really moved has logged its successor as a voter.
    return sole ? departure->drained == 1
                : departure->drained > 0 || written_ms <= departure->latest_ms;
}
