#include "broker/host/rules/isolation.h"

#include "common/base/min_max.h"

enum {
    GRACE_TIMEOUTS = 5,
    GRACE_MIN_MS = 1000,
    /* A replica that has lost only its link to the leader hears a majority for ever. */
    ELECTION_GRACES = 4,
};

uint64_t isolation_grace_ms(const struct replica_view *view)
{
    return u64_max(GRACE_MIN_MS, GRACE_TIMEOUTS * (uint64_t)view->election_timeout_ms);
}

static bool hears_majority(const struct replica_view *view)
{
    unsigned voters = 0;
    unsigned heard = 0;
    for (size_t i = 0; i < view->member_count; i++) {
        if (view->members[i].role == REPLICA_MEMBER_VOTER) {
            voters++;
            heard += view->members[i].last_contact_ms_ago < view->election_timeout_ms;
        }
    }
    return heard > voters / 2;
}

bool isolation_observe(struct isolation *isolation, const struct replica_view *view,
                       uint64_t now_ms)
{
    if (view->state.leader_id != 0) {
        isolation->election_until_ms = now_ms + ELECTION_GRACES * isolation_grace_ms(view);
    } else if (now_ms >= isolation->election_until_ms || !hears_majority(view)) {
        return false;
    }
    isolation->cut_off_ms = now_ms + isolation_grace_ms(view);
    return true;
}
