/* A replica that may have lost the end of its log.
 *
 * Corruption of the latest writes looks like a torn write and is truncated at a start, although the
 * entries may have been committed with this replica's acknowledgement. Until it provably has them
 * again, the replica backs only a candidate that provably has them. The caution is stored with the
 * vote and has no timeout (decision 0026). */
#include "raft-glue/replica/replica_internal.h"
#include "raft-glue/state/replica_configuration.h"
#include "raft-glue/state/restored_caution.h"

#include <inttypes.h>

static void set_caution(struct replica *replica, uint64_t term)
{
    replica->vote.caution_term = term;
    replica->vote_wanted++; // Stored before the next entry is written.
}

/* 0 unless the caution is that of a restored replica which may begin its group. */
static uint64_t restore_term(const struct replica *replica)
{
    uint64_t term = replica->vote.caution_term;
    return term > CAUTION_RESTORED ? term - CAUTION_RESTORED : 0;
}

/* A restored replica that votes in the first election, or wins any, lacks nothing. */
static bool is_founder(struct replica *replica)
{
    uint64_t term = restore_term(replica);
    if (raft_state(&replica->raft) == RAFT_LEADER) {
        return replica->vote.caution_term >= CAUTION_RESTORED;
    }
    return term != 0 && replica->vote.term == term + 1 && replica->vote.voted_for != 0;
}

void replica_caution_begin(struct replica *replica)
{
    if (!segment_log_was_torn(replica->log) ||
        configuration_lone_voter(&replica->raft.configuration, replica->options.id)) {
        return;
    }
    set_caution(replica, raft_current_term(&replica->raft));
    log_info(replica->options.log, "the log may lack its end",
             "last=%" PRIu64 "; voting only for candidates as up to date as every other voter",
             segment_log_last_index(replica->log));
}

void replica_caution_hear(struct replica *replica, uint64_t from,
                          const struct raft_request_vote *request)
{
    struct replica_member_state *member = replica_member(replica, from);
    member->stood_ms = replica->now_ms;
    member->last_index = request->last_log_index;
    member->last_term = request->last_log_term;
}

void replica_caution_judge(struct replica *replica, const struct replica_inbound *inbound)
{
    if (!replica_cautious(replica)) {
        return;
    }
    // Messages arrive in order, so this leader sent nothing beyond that end before the restart.
    const struct raft_append_entries *append = &inbound->header.message.append_entries;
    if (inbound->header.log_end && replica->caution.term != append->term) {
        uint64_t term = append->n_entries == 0 ? append->prev_log_term
                                               : inbound->entries[append->n_entries - 1].frame.term;
        replica->caution =
            (struct replica_caution){append->prev_log_index + append->n_entries, term};
    }
    for (size_t i = 0; i < replica->member_count; i++) {
        replica->members[i].stood_ms = 0; // It has more by now, perhaps.
    }
}

void replica_caution_settle(struct replica *replica)
{
    if (!replica_cautious(replica)) {
        return;
    }
    const struct replica_caution *end = &replica->caution;
    bool has_end = end->index != 0 && replica->reported >= end->index &&
                   segment_log_term(replica->log, end->index) == end->term;
    if (has_end || is_founder(replica) ||
        segment_log_term(replica->log, replica->reported) > replica->vote.caution_term) {
        set_caution(replica, 0);
        log_info(replica->options.log, "the log is complete again", "last=%" PRIu64,
                 replica->reported);
    }
}

bool replica_cautious(const struct replica *replica)
{
    return replica->vote.caution_term != 0;
}

static bool is_recent(const struct replica *replica, uint64_t time_ms)
{
    enum { SILENT_TIMEOUTS = 4 }; // A voter without a leader stands every two at the latest.
    uint64_t silent_ms = SILENT_TIMEOUTS * (uint64_t)replica->options.election_timeout_ms;
    return time_ms != 0 && replica->now_ms <= time_ms + silent_ms;
}

void replica_accept_loss(struct replica *replica)
{
    replica->loss_accepted_ms = clock_monotonic_ms(replica->options.ports.clock);
    set_caution(replica, 0);
}

/* May that server hold a committed entry that a log lacks which ends so? */
static bool forbids(const struct replica *replica, const struct replica_member_state *other,
                    uint64_t last_index, uint64_t last_term)
{
    const struct raft_server *server =
        configuration_find(&replica->raft.configuration, other->voter.id);
    if (server == NULL || server->role != RAFT_VOTER || server->id == replica->options.id) {
        return false;
    }
    bool has_more = other->last_term > last_term ||
                    (other->last_term == last_term && other->last_index > last_index);
    return other->stood_ms == 0 || has_more;
}

/* Nothing shows that the group has run since the restore, and a majority must be able to begin. */
static bool may_begin(const struct replica *replica)
{
    uint64_t term = restore_term(replica);
    bool may = term != 0 && segment_log_term(replica->log, replica->reported) <= term;
    for (size_t i = 0; i < replica->member_count; i++) {
        may &= replica->members[i].last_term <= term;
    }
    return may;
}

bool replica_backs(struct replica *replica, uint64_t last_index, uint64_t last_term)
{
    // An entry of a later term follows everything that was committed before that term.
    bool cautious = replica_cautious(replica) && last_term <= replica->vote.caution_term;
    cautious &= !may_begin(replica) || last_term > restore_term(replica);
    // An operator gives up only what the silent voters hold, so one that stands gets its turn.
    bool accepted = is_recent(replica, replica->loss_accepted_ms);
    for (size_t i = 0; i < replica->member_count; i++) {
        const struct replica_member_state *other = &replica->members[i];
        bool counts = cautious || (accepted && is_recent(replica, other->stood_ms));
        if (counts && forbids(replica, other, last_index, last_term)) {
            return false;
        }
    }
    return true;
}

bool replica_awaits(const struct replica *replica, uint64_t id)
{
    if (may_begin(replica)) {
        return false;
    }
    for (size_t i = 0; replica_cautious(replica) && i < replica->member_count; i++) {
        const struct replica_member_state *other = &replica->members[i];
        if (other->voter.id == id) {
            return replica_state(replica).leader_id == 0 && !is_recent(replica, other->stood_ms) &&
                   forbids(replica, other, replica->reported,
                           segment_log_term(replica->log, replica->reported));
        }
    }
    return false;
}
