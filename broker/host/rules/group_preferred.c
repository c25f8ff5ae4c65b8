#include "broker/host/rules/group_preferred.h"

uint64_t group_preferred_member(const struct replica_view *view, uint32_t number)
{
    uint64_t voters[REPLICA_MEMBERS_KNOWN];
    size_t count = 0;
    for (size_t i = 0; i < view->member_count; i++) {
        if (view->members[i].role == REPLICA_MEMBER_VOTER) {
            voters[count++] = view->members[i].id;
        }
    }
    return count == 0 ? 0 : voters[number % count];
}

uint64_t group_preferred_leader(const struct replica_view *view, const struct topology *topology,
                                const struct group_settings *group)
{
    const struct topology_group *recorded =
        topology == NULL ? NULL : topology_group_named(topology, name_slice(&group->name));
    for (size_t i = 0; recorded != NULL && i < view->member_count; i++) {
        if (view->members[i].id == recorded->leader &&
            view->members[i].role == REPLICA_MEMBER_VOTER) {
            return recorded->leader;
        }
    }
    return group->metadata ? 0 : group_preferred_member(view, (uint32_t)group->number);
}

bool group_member_leaves(const struct topology *topology, int32_t number, uint64_t id)
{
    for (size_t i = 0; topology != NULL && i < topology->move_count; i++) {
        const struct topology_move *move = &topology->moves[i];
        if (move->group == number && move->phase >= MOVE_HANDING) {
            return id == (move->phase == MOVE_REVERTING ? move->to : move->from);
        }
    }
    return false;
}

bool group_member_ready(const struct replica_member_view *member, uint64_t committed,
                        uint32_t election_timeout_ms)
{
    return member->role == REPLICA_MEMBER_VOTER && member->connected && !member->draining &&
           member->match_index >= committed && member->last_contact_ms_ago < election_timeout_ms;
}
