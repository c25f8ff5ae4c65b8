/* Reports late peers and failed elections to the election back-off (election_backoff.h), and passes
 * the resulting timeout to C-Raft. */
#include "raft-glue/replica/replica_internal.h"

void replica_backoff_hear(struct replica *replica, struct replica_member_state *member,
                          const struct raft_message *message)
{
    bool leads = message->type == RAFT_APPEND_ENTRIES;
    if (!leads && message->type != RAFT_APPEND_ENTRIES_RESULT) {
        return;
    }
    uint64_t term = leads ? message->append_entries.term : message->append_entries_result.term;
    if (term == member->steady_term) {
        backoff_on_silence(&replica->backoff, replica->now_ms - member->steady_ms,
                           leads || replica_raft_state(replica) != RAFT_LEADER, replica->now_ms);
    }
    member->steady_term = term;
    member->steady_ms = replica->now_ms;
    replica->led_term = leads && term > replica->led_term ? term : replica->led_term;
}

void replica_backoff_settle(struct replica *replica)
{
    uint64_t term = raft_current_term(&replica->raft);
    // A term without a leader counts as a failed election only after the first leader; before that,
    // members are merely starting.
    if (term > replica->seen_term && replica->led_term != 0 &&
        replica->seen_term > replica->led_term) {
        backoff_on_failed_election(&replica->backoff, replica->now_ms);
    }
    replica->seen_term = term;
    replica->led_term = replica_raft_state(replica) == RAFT_LEADER ? term : replica->led_term;
    backoff_relax(&replica->backoff, replica->now_ms);
    uint32_t timeout_ms = backoff_timeout_ms(&replica->backoff);
    if (timeout_ms != replica->raft.election_timeout) {
        log_info(replica->options.log,
                 timeout_ms > replica->raft.election_timeout
                     ? "members are late, lengthening the election timeout"
                     : "shortening the election timeout",
                 "timeout_ms=%u", timeout_ms);
        raft_set_election_timeout(&replica->raft, timeout_ms);
    }
}

uint32_t replica_election_timeout_ms(const struct replica *replica)
{
    return replica->raft.election_timeout;
}
