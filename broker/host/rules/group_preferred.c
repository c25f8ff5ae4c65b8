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

bool group_member_ready(const struct replica_member_view *member, uint64_t committed,
                        uint32_t election_timeout_ms)
{
    return member->role == REPLICA_MEMBER_VOTER && member->connected && !member->draining &&
           member->match_index >= committed && member->last_contact_ms_ago < election_timeout_ms;
}
