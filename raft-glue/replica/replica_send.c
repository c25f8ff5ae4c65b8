/* Messages on their way out: split, held, sent. */
#include "raft-glue/replica/replica_internal.h"

#include "common/base/min_max.h"

#include <stdlib.h>

/* A disk that hangs must not cost memory without end; losing a message is always allowed. */
enum { HELD_MAX = 4096 };

static void send_or_hold(struct replica *replica, const struct replica_outbound *outbound)
{
    bool durable =
        replica->vote_durable == replica->vote_wanted && replica->change_index <= replica->reported;
    if (durable && list_empty(&replica->held)) {
        replica->options.ports.send(replica->options.ports.context, outbound);
        return;
    }
    if (replica->held_count == HELD_MAX) {
        return;
    }
    replica->held_count++;
    struct held_message *held = mem_alloc(sizeof *held);
    *held = (struct held_message){
        .vote_sequence = replica->vote_wanted,
        .outbound = *outbound,
    };
    list_append(&replica->held, &held->queue);
}

void replica_send_held(struct replica *replica)
{
    while (!list_empty(&replica->held) && replica->change_index <= replica->reported) {
        struct held_message *held = CONTAINER_OF(replica->held.next, struct held_message, queue);
        if (held->vote_sequence > replica->vote_durable) {
            return;
        }
        list_remove(&held->queue);
        replica->held_count--;
        const struct raft_message *message = &held->outbound.message;
        // Entries of a leadership that ended meanwhile may be others now.
        if (message->type != RAFT_APPEND_ENTRIES ||
            replica_leads_term(replica, message->append_entries.term)) {
            replica->options.ports.send(replica->options.ports.context, &held->outbound);
        }
        free(held);
    }
}

/* How many entries from `first` on, of at most `count`, go into one message: bounded bytes, all in
 * one segment, all in memory or none, so that they can be read in one piece. */
static unsigned one_message(const struct replica *replica, uint64_t first, unsigned count)
{
    size_t bytes = 0;
    uint64_t end = 0;
    bool cached = segment_log_cached(replica->log, first) != NULL;
    for (unsigned i = 0; i < count; i++) {
        struct log_entry entry;
        ASSERT(segment_log_entry(replica->log, first + i, &entry));
        size_t size = log_frame_size(entry.payload_size);
        if (i > 0 && (bytes + size > WIRE_BODY_TARGET || entry.position != end ||
                      (segment_log_cached(replica->log, first + i) != NULL) != cached)) {
            return i;
        }
        bytes += size;
        end = entry.position + size;
    }
    return count;
}

/* One AppendEntries as several consecutive ones. */
void replica_send_append(struct replica *replica, struct replica_outbound *outbound)
{
    struct raft_append_entries *append = &outbound->message.append_entries;
    append->entries = NULL;
    unsigned rest = append->n_entries;
    uint64_t last = segment_log_last_index(replica->log);
    // So every applied entry is on its leader's disk, which replica_caution.c relies on.
    if (append->leader_commit > replica->reported) {
        append->leader_commit = replica->reported;
    }
    struct deferral *deferral = &replica_member(replica, outbound->to)->deferral;
    deferral->told_commit = u64_max(deferral->told_commit,
                                    u64_min(append->leader_commit, append->prev_log_index + rest));
    if (rest == 0) {
        outbound->log_end = append->prev_log_index == last;
        send_or_hold(replica, outbound);
        return;
    }
    while (rest > 0) {
        append->n_entries = one_message(replica, append->prev_log_index + 1, rest);
        outbound->log_end = append->prev_log_index + append->n_entries == last;
        send_or_hold(replica, outbound);
        rest -= append->n_entries;
        append->prev_log_index += append->n_entries;
        append->prev_log_term = segment_log_term(replica->log, append->prev_log_index);
    }
}

void replica_queue_message(struct replica *replica, const struct raft_message *message)
{
    struct replica_outbound outbound = {.to = message->server_id, .message = *message};
    outbound.message.server_address = NULL;
    outbound.awaited = replica->awaited && message->type == RAFT_APPEND_ENTRIES_RESULT;
    struct replica_member_state *member = replica_member(replica, message->server_id);
    if (message->server_id == replica->options.id || member == NULL) {
        return; // A server of the membership that we have no address of.
    }
    if (message->type == RAFT_APPEND_ENTRIES && message->append_entries.n_entries > 0) {
        replica_offer_entries(replica, member, &message->append_entries);
        return;
    }
    replica_send_deferred(replica, member);
    if (message->type == RAFT_REQUEST_VOTE) {
        replica->candidacy = message->request_vote;
    }
    if (message->type == RAFT_APPEND_ENTRIES) {
        replica_send_append(replica, &outbound);
    } else {
        send_or_hold(replica, &outbound);
    }
}
