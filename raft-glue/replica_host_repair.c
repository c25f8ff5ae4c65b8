#include "raft-glue/replica_host_repair.h"

#include "raft-glue/replica_host_internal.h"

#include <inttypes.h>

enum {
    /* How many following entries are fetched with a corrupt one, because a bad block hits
     * neighboring entries too. */
    NEIGHBOURS = 64,
    /* If one entry needs more patches than this, the disk is taken to be unable to keep it. */
    PATCHES_MAX = 4,
    RESIGN_MS = 2000,
    REPORT_MS = 10000,
};

static uint64_t now_ms(const struct replica_host *host)
{
    return clock_monotonic_ms(host->options.clock);
}

static bool in_log(const struct replica_host *host, uint64_t index)
{
    const struct segment_log *log = host->storage.log;
    return index >= segment_log_first_index(log) && index <= segment_log_durable_index(log);
}

void host_repair_add(struct replica_host *host, uint64_t index)
{
    struct host_repair *repair = &host->repair;
    if (!in_log(host, index) || repair->count == REPAIR_QUEUE_MAX) {
        return;
    }
    for (size_t i = 0; i < repair->count; i++) {
        if (repair->queue[i] == index) {
            return;
        }
    }
    if (repair->count == 0) {
        repair->since_ms = now_ms(host);
    }
    repair->queue[repair->count++] = index;
}

static void forget(struct replica_host *host, uint64_t first, uint64_t last)
{
    struct host_repair *repair = &host->repair;
    size_t kept = 0;
    for (size_t i = 0; i < repair->count; i++) {
        if (repair->queue[i] < first || repair->queue[i] > last) {
            repair->queue[kept++] = repair->queue[i];
        }
    }
    repair->count = kept;
    log_scrub_forget(&host->disk.scrub, first, last);
}

static void collect(struct replica_host *host)
{
    const struct log_scrub *scrub = &host->disk.scrub;
    forget(host, 0, segment_log_first_index(host->storage.log) - 1);
    forget(host, segment_log_durable_index(host->storage.log) + 1, UINT64_MAX);
    host_repair_add(host, replica_corrupt_index(host->replica));
    for (size_t i = 0; i < scrub->damage_count && i < SCRUB_DAMAGES_MAX; i++) {
        host_repair_add(host, scrub->damages[i].index);
    }
}

static void begin_search(struct replica_host *host)
{
    struct host_repair *repair = &host->repair;
    const struct segment_log *log = host->storage.log;
    uint64_t first = repair->queue[0];
    struct log_gap gap = {first, first, segment_log_term(log, first), 0};
    while (gap.last < first + NEIGHBOURS &&
           segment_log_term(log, gap.last + 1) == gap.anchor_term) {
        gap.last++;
    }
    repair->search = (struct repair_search){.gap = gap};
    struct replica_known known[REPLICA_KNOWN_MAX];
    uint64_t version = 0;
    size_t count = replica_known(host->replica, known, &version);
    for (size_t i = 0; i < count; i++) {
        if (known[i].role >= 0 && known[i].server.id != host->options.id) {
            repair_search_add(&repair->search, known[i].server.id);
        }
    }
    if (repair->search.count == 0) {
        host->damage_seen = true;
    } else {
        repair->phase = REPAIR_SEARCHING;
    }
}

/* Ends a search in which no member supplied the entry, and moves on to the next corrupt entry. */
static void end_search(struct replica_host *host)
{
    struct host_repair *repair = &host->repair;
    const struct repair_search *search = &repair->search;
    uint64_t index = search->gap.first;
    uint64_t waited = now_ms(host) - repair->since_ms;
    // An applied entry that the leader has trimmed will soon be trimmed here too, so it needs no
    // resync.
    bool goes =
        search->leader_says == REPAIR_NEEDS_RESYNC && index <= replica_applied_index(host->replica);
    if (repair_search_outcome(search) == REPAIR_NEEDS_RESYNC && !goes) {
        host->damage_seen = true;
    }
    if (waited >= RESIGN_MS && index > replica_commit_index(host->replica)) {
        // A leader cannot commit past this entry.
        replica_resign(host->replica, search->members[0].id);
    }
    if (waited >= REPORT_MS) {
        repair->since_ms = now_ms(host);
        repair_search_report(search, host->options.log);
    }
    if (repair->count > 0 && repair->queue[0] == index) {
        memmove(repair->queue, repair->queue + 1, (repair->count - 1) * sizeof *repair->queue);
        repair->queue[repair->count - 1] = index;
    }
    repair->phase = REPAIR_IDLE;
}

/* Starts a patch with the leading received frames that exactly match the log's in-memory index. */
static void begin_patch(struct replica_host *host, struct block *block)
{
    struct host_repair *repair = &host->repair;
    struct segment_log *log = host->storage.log;
    struct slice bytes = slice_of(block->data, block->size);
    uint64_t index = repair->search.gap.first;
    struct log_patch patch = {.frames.data = bytes.data,
                              .previous_term = segment_log_term(log, index - 1)};
    struct log_entry entry;
    for (; in_log(host, index) && segment_log_entry(log, index, &entry); index++) {
        struct log_frame frame;
        struct slice payload;
        patch.position = patch.frames.size == 0 ? entry.position : patch.position;
        if (log_frame_decode_whole(slice_from(bytes, patch.frames.size), segment_log_seed(log),
                                   &frame, &payload) != STATUS_OK ||
            frame.index != index || frame.term != entry.term ||
            frame.payload_size != entry.payload_size || frame.position != entry.position ||
            entry.position != patch.position + patch.frames.size) {
            break;
        }
        patch.frames.size += log_frame_size(payload.size);
    }
    if (patch.frames.size > 0) {
        ASSERT(repair->phase == REPAIR_SEARCHING);
        repair->patch = patch;
        repair->patch_last = index - 1;
        repair->block = block_hold(block);
        repair->phase = REPAIR_PATCHING;
        segment_log_patch(log, &repair->patch);
    }
}

static void end_patch(struct replica_host *host)
{
    struct host_repair *repair = &host->repair;
    const struct log_patch *patch = &repair->patch;
    uint64_t first = repair->search.gap.first;
    ASSERT(repair->phase == REPAIR_PATCHING && patch->status != STATUS_PENDING);
    block_release(repair->block);
    repair->block = NULL;
    repair->patches = first == repair->last_patched ? repair->patches + 1 : 1;
    repair->last_patched = first;
    if (patch->status != STATUS_OK || repair->patches > PATCHES_MAX) {
        host->damage_seen = host->damage_seen || patch->status != STATUS_CANCELED;
        repair->phase = REPAIR_SEARCHING;
        repair->search.due_ms = now_ms(host) + RESIGN_MS;
        return;
    }
    if (patch->rewritten > 0) {
        log_warn(host->options.log, "repaired corrupt log entries",
                 "entry=%" PRIu64 " frames=%" PRIu64 " bytes=%zu; check the disk", first,
                 patch->rewritten, patch->frames.size);
    }
    repair->counts.frames += patch->rewritten;
    repair->since_ms = now_ms(host);
    repair->phase = REPAIR_IDLE;
    forget(host, first, repair->patch_last);
    replica_repaired(host->replica);
    if (patch->last_rewritten == repair->patch_last) {
        host_repair_add(host, repair->patch_last + 1); // The next entry may be corrupt too.
    }
}

static enum repair_standing standing_of(const struct replica *replica)
{
    if (replica_state(replica).role == REPLICA_LEADER && replica_quorum_fresh(replica)) {
        return REPAIR_LEADER;
    }
    return replica_abstaining(replica) ? REPAIR_FORGETFUL : REPAIR_MEMBER;
}

void host_repair_receive(struct replica_host *host, const struct replica_inbound *inbound)
{
    struct host_repair *repair = &host->repair;
    repair->counts.bytes += inbound->header.body_size;
    if (inbound->header.repair.type == REPAIR_REQUEST) {
        repair_server_handle(&repair->server, inbound, standing_of(host->replica));
    } else if (repair->phase == REPAIR_SEARCHING &&
               repair_search_take(&repair->search, inbound, now_ms(host))) {
        begin_patch(host, inbound->body);
    }
}

void host_repair_advance(struct replica_host *host)
{
    struct host_repair *repair = &host->repair;
    struct repair_search *search = &repair->search;
    if (repair->phase == REPAIR_PATCHING && repair->patch.status != STATUS_PENDING) {
        end_patch(host);
    }
    if (repair->phase == REPAIR_SEARCHING && search->turn >= search->count &&
        now_ms(host) >= search->due_ms) {
        end_search(host);
    }
    if (repair->count > 0 || host->disk.scrub.damage_count > 0 || replica_damaged(host->replica)) {
        collect(host);
    }
    if (repair->phase == REPAIR_IDLE && repair->count > 0) {
        begin_search(host);
    }
    if (repair->phase == REPAIR_SEARCHING) {
        repair_search_ask(search, host->peers, now_ms(host));
    }
}

uint64_t host_repair_due_ms(const struct replica_host *host)
{
    return host->repair.phase == REPAIR_SEARCHING ? host->repair.search.due_ms : UINT64_MAX;
}
