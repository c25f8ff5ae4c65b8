#include "broker/host/rules/group_spare.h"

enum {
    /* Entries that are on their way to a member that has all others. */
    LAG_MAX = 16,
    SILENT_TIMEOUTS = 4,
    /* One alone is no majority, and gives no copy. */
    OTHERS_MIN = 2,
};

static bool is_well(const struct replica_view *view, const struct replica_member_view *member,
                    uint32_t election_timeout_ms)
{
    return member->connected && member->match_index + LAG_MAX >= view->commit_index &&
           member->last_contact_ms_ago < SILENT_TIMEOUTS * (uint64_t)election_timeout_ms;
}

bool group_can_spare(const struct replica_view *view, uint64_t id, uint32_t election_timeout_ms)
{
    size_t others = 0;
    if (view->state.role != REPLICA_LEADER) {
        return false;
    }
    for (size_t i = 0; i < view->member_count; i++) {
        const struct replica_member_view *member = &view->members[i];
        bool self = member->id == view->state.leader_id;
        if (member->role != REPLICA_MEMBER_VOTER || member->id == id) {
            continue;
        }
        if (!self && !is_well(view, member, election_timeout_ms)) {
            return false;
        }
        others++;
    }
    return others >= OTHERS_MIN;
}
