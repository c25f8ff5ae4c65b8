/* Batches the appends to a follower that the majority does not need.
 *
 * An append costs a follower a wake-up, a write and a sync, whatever its size. So a follower that
 * was not part of the latest commit gets at most one small append per period, with all entries
 * since the last. To Raft this is a slow link. If the other follower pauses, the deferred one
 * commits the next entry and they swap (decision 0106).
 *
 * A follower at which clients wait is never deferred, and hears of each commit at once. */
#include "raft-glue/replica/replica_internal.h"

#include "common/base/min_max.h"

enum {
    /* Deferred entries are sent once they have this many bytes, which cost more than another append
     * does. */
    DEFERRED_BYTES_MAX = LIMITS_PICK(256, 8) * 1024,
    /* Deferring more entries would save little, and would count as lag. */
    DEFERRED_ENTRIES_MAX = LIMITS_PICK(16, 6),
};

static uint64_t period_ms(const struct replica *replica)
{
    uint32_t heartbeat_ms = replica->options.heartbeat_timeout_ms;
    return heartbeat_ms < REPLICA_DEFER_MS ? heartbeat_ms : REPLICA_DEFER_MS;
}

static bool is_settled_leader(const struct replica *replica)
{
    return replica_raft_state(replica) == RAFT_LEADER && replica->transfer.phase == TRANSFER_NONE &&
           replica->raft.configuration_uncommitted_index == 0;
}

static bool may_wait(const struct replica *replica, const struct deferral *deferral)
{
    const struct raft_append_entries *append = &deferral->append;
    struct log_entry first;
    return is_settled_leader(replica) && !deferral->awaited &&
           deferral->unneeded_in == append->term &&
           append->prev_log_index == deferral->sent_index && // Never defer a probe.
           replica->now_ms < deferral->sent_ms + period_ms(replica) &&
           append->n_entries < DEFERRED_ENTRIES_MAX &&
           segment_log_entry(replica->log, append->prev_log_index + 1, &first) &&
           segment_log_end_position(replica->log) - first.position < DEFERRED_BYTES_MAX;
}

void replica_send_deferred(struct replica *replica, struct replica_member_state *member)
{
    struct deferral *deferral = &member->deferral;
    struct replica_outbound outbound = {
        .to = member->voter.id,
        .message = {.type = RAFT_APPEND_ENTRIES,
                    .server_id = member->voter.id,
                    .append_entries = deferral->append},
    };
    const struct raft_append_entries *append = &outbound.message.append_entries;
    deferral->append.n_entries = 0;
    // Send only if this replica still leads that term; otherwise other entries may have those
    // indexes by now.
    if (append->n_entries > 0 && replica_leads_term(replica, append->term)) {
        deferral->sent_ms = replica->now_ms;
        deferral->sent_index = append->prev_log_index + append->n_entries;
        replica_send_append(replica, &outbound);
    }
}

void replica_offer_entries(struct replica *replica, struct replica_member_state *member,
                           const struct raft_append_entries *append)
{
    struct raft_append_entries *waiting = &member->deferral.append;
    ASSERT(append->n_entries > 0);
    if (waiting->n_entries > 0 && waiting->term == append->term &&
        waiting->prev_log_index + waiting->n_entries == append->prev_log_index) {
        waiting->n_entries += append->n_entries;
        waiting->leader_commit = append->leader_commit;
    } else {
        replica_send_deferred(replica, member);
        *waiting = *append;
    }
    if (!may_wait(replica, &member->deferral)) {
        replica_send_deferred(replica, member);
    }
}

void replica_defer_on_commit(struct replica *replica)
{
    bool leads = is_settled_leader(replica);
    for (size_t i = 0; i < replica->member_count; i++) {
        struct replica_member_state *member = &replica->members[i];
        bool unneeded = leads && replica_match_index(replica, member->voter.id) < replica->commit;
        member->deferral.unneeded_in = unneeded ? raft_current_term(&replica->raft) : 0;
    }
}

void replica_set_awaited(struct replica *replica, bool awaited)
{
    replica->awaited = awaited;
}

/* Sends a heartbeat early, if the follower holds entries that it does not know to be committed. */
static void tell_commit(struct replica *replica, const struct replica_member_state *member)
{
    uint64_t held = replica_match_index(replica, member->voter.id);
    uint64_t commit = u64_min(held, u64_min(replica->commit, replica->reported));
    struct replica_outbound outbound = {
        .to = member->voter.id,
        .message = {.type = RAFT_APPEND_ENTRIES,
                    .server_id = member->voter.id,
                    .append_entries = {.version = member->deferral.append.version,
                                       .term = raft_current_term(&replica->raft),
                                       .prev_log_index = held,
                                       .prev_log_term = segment_log_term(replica->log, held),
                                       .leader_commit = commit}},
    };
    if (commit > member->deferral.told_commit &&
        outbound.message.append_entries.prev_log_term != 0) {
        replica_send_append(replica, &outbound);
    }
}

void replica_defer_settle(struct replica *replica)
{
    for (size_t i = 0; i < replica->member_count; i++) {
        struct replica_member_state *member = &replica->members[i];
        if (member->deferral.append.n_entries > 0 && !may_wait(replica, &member->deferral)) {
            replica_send_deferred(replica, member);
        }
        if (member->deferral.awaited &&
            replica_leads_term(replica, raft_current_term(&replica->raft))) {
            tell_commit(replica, member);
        }
    }
}

uint64_t replica_deferred_due_ms(const struct replica *replica)
{
    uint64_t due_ms = UINT64_MAX;
    for (size_t i = 0; i < replica->member_count; i++) {
        const struct deferral *deferral = &replica->members[i].deferral;
        if (deferral->append.n_entries > 0 && deferral->sent_ms + period_ms(replica) < due_ms) {
            due_ms = deferral->sent_ms + period_ms(replica);
        }
    }
    return due_ms;
}
