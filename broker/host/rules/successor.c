#include "broker/host/rules/successor.h"

#include "broker/host/rules/group_preferred.h"

enum { TRIES_KEPT = SUCCESSOR_TRIES * MEMBERS_MAX };

void successor_note_try(struct successor_tries *tries, uint64_t id)
{
    tries->ids[tries->count++ % TRIES_KEPT] = id;
}

bool successor_is_doubtful(const struct probations *probations,
                           const struct replica_member_view *member)
{
    return member->draining || probation_of(probations, member->id).left_ms > 0;
}

/* 0 for a trusted member. For another one, the number that its next try would have. */
static unsigned doubt_of(const struct successor_search *search,
                         const struct replica_member_view *member)
{
    unsigned next_try = 1;
    for (size_t i = 0; i < TRIES_KEPT; i++) {
        next_try += search->tries->ids[i] == member->id;
    }
    return successor_is_doubtful(search->probations, member) ? next_try : 0;
}

static bool is_eligible(const struct successor_search *search, struct replica_member_view member)
{
    const struct probation_rules *rules = &search->probations->rules;
    if (member.id == rules->self_id || node_set_has(&search->leaving, member.id) ||
        member.disk_faulty || doubt_of(search, &member) > SUCCESSOR_TRIES) {
        return false;
    }
    member.draining &= !(search->takes_crowded && member.short_of_space);
    // Declining renews the leader's links, and the first to return need not be the best.
    member.connected |= member.feature_level != 0;
    return group_member_ready(&member, search->committed, (uint32_t)rules->election_timeout_ms);
}

static bool is_better(const struct successor_search *search, const struct replica_member_view *a,
                      const struct replica_member_view *b)
{
    if (doubt_of(search, a) != doubt_of(search, b)) {
        return doubt_of(search, a) < doubt_of(search, b);
    }
    return a->match_index != b->match_index ? a->match_index > b->match_index
                                            : a->last_contact_ms_ago < b->last_contact_ms_ago;
}

const struct replica_member_view *successor_choose(const struct successor_search *search)
{
    const struct replica_member_view *best = NULL;
    for (size_t i = 0; i < search->view->member_count; i++) {
        const struct replica_member_view *member = &search->view->members[i];
        if (is_eligible(search, *member) && (best == NULL || is_better(search, member, best))) {
            best = member;
        }
    }
    return best != NULL && best->connected ? best : NULL;
}
