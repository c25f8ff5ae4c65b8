/* Chooses packs for a rewrite, and deletes the pack objects that no state needs any more.
 *
 * An object is deleted only if the state has no such pack and never will, which is safe even for a
 * deposed leader. A pack without live messages stays in the state for the restore window. */
#include "broker/features/tiering/requests/history_parts.h"
#include "broker/features/tiering/requests/readers/pack_names.h"
#include "broker/features/tiering/state/packs.h"
#include "broker/features/tiering/tiering.h"

enum {
    LOOK_MS = 1000,
    /* The delay of the first listing that looks for unrecorded pack objects. A change of leader or
     * a failure leaves those, and their upload may end much later. So listings begin soon after
     * such an event, and then become rarer. */
    LIST_FIRST_MS = 4000,
    LIST_PERIOD_MAX_MS = 3600 * 1000,
    FORGETS_MAX = 256, /* The most PACK_FORGET operations that one scan of the packs proposes. */
    /* The most objects that one archive job deletes, since an upload may wait behind it. */
    REMOVES_MAX = 16,
    /* A pack that has just lost messages is not rewritten for its retention divided by this, since
     * the rest of it may be about to expire too. */
    SETTLE_DIVISOR = 8,
    SETTLE_MIN_MS = 2000,
    SETTLE_MAX_MS = 3600 * 1000,
    REWRITE_RETRY_MS = LIMITS_PICK(60, 3) * 1000,
    /* A pack is merged with others if its live bytes are below the target size divided by this. */
    SMALL_DIVISOR = 16,
    MERGE_SPAN_DIVISOR = 4,
    /* The most combinations of retention and size for which one scan collects small packs. */
    MERGES_MAX = 32,
};

/* --- Rewrites ----------------------------------------------------------------------------- */

static bool is_mostly_dead(const struct broker *broker, const struct held_pack *held)
{
    uint64_t class_ms = pack_class_ms(broker, held->pack.class_ms);
    uint64_t settle_ms = class_ms / SETTLE_DIVISOR;
    settle_ms = settle_ms < SETTLE_MIN_MS ? SETTLE_MIN_MS : settle_ms;
    settle_ms = settle_ms > SETTLE_MAX_MS ? SETTLE_MAX_MS : settle_ms;
    // In the store, deleted messages take disk space that an operator may be waiting for.
    bool lasts =
        class_ms == 0 || held->pack.time_high_ms + class_ms > broker_now_ms(broker) + settle_ms;
    settle_ms = held->pack.lineage == 0 && lasts ? SETTLE_MIN_MS : settle_ms;
    return held->live_size < held->pack.blocks_size / 2 &&
           broker_now_ms(broker) >= held->changed_ms + settle_ms;
}

/* Whether a rewrite frees local space, and fits into what is left. The live messages pass through
 * the log, and enter the store again. */
static bool relieves_full_disk(const struct broker *broker, const struct held_pack *held)
{
    struct storage_view storage;
    broker->ports->storage(broker->ports->context, &storage);
    return held->pack.lineage == 0 && is_mostly_dead(broker, held) &&
           storage.disk_available >= (UINT64_C(2) * held->live_size) + SEGMENT_SIZE;
}

/* Small packs that are collected for one merge. They have the same retention and a similar size, so
 * that a message is merged only a few times. */
struct merge {
    struct pack_order order;
    int tier;
    uint32_t runs;
    uint64_t first_ms;
};

/* Adds a small pack to the matching merge. Returns that merge if it is complete, and otherwise
 * NULL. */
static const struct merge *merge_add(struct merge *merges, size_t *count,
                                     const struct held_pack *held)
{
    const struct pack *pack = &held->pack;
    int tier = (31 - __builtin_clz(held->live_size)) / 3;
    size_t at = 0;
    while (at < *count &&
           (merges[at].tier != tier || merges[at].order.class_ms != pack->class_ms)) {
        at++;
    }
    if (at == MERGES_MAX) {
        return NULL;
    }
    struct merge *merge = &merges[at];
    if (at == *count || merge->runs + held->live_runs > PACK_RUNS_MAX ||
        (pack->class_ms != 0 &&
         pack->time_high_ms > merge->first_ms + pack->class_ms / MERGE_SPAN_DIVISOR)) {
        *merge = (struct merge){{.class_ms = pack->class_ms}, tier, 0, pack->time_low_ms};
        *count += at == *count;
    }
    merge->runs += held->live_runs;
    merge->order.sources[merge->order.source_count++] = pack->id;
    return merge->order.source_count == REWRITE_SOURCES_MAX ? merge : NULL;
}

bool janitor_choose(struct broker *broker, uint64_t lineage, struct pack_order *order)
{
    struct pack_janitor *janitor = &broker->history->janitor;
    struct merge merges[MERGES_MAX];
    size_t merge_count = 0;
    size_t count;
    const struct held_pack *packs = machine_packs(broker->machine, &count);
    if (history_now_ms(broker) < janitor->rewrite_ms) {
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        const struct pack *pack = &packs[i].pack;
        if (packs[i].live_runs == 0 || pack->id <= janitor->rewrite_after ||
            (pack->lineage != 0 && lineage == 0) ||
            (broker->disk_full && !relieves_full_disk(broker, &packs[i]))) {
            continue;
        }
        if (pack->lineage != lineage || is_mostly_dead(broker, &packs[i])) {
            *order = (struct pack_order){
                .class_ms = pack->class_ms, .source_count = 1, .sources = {pack->id}};
            return true;
        }
        const struct merge *merge = packs[i].live_size < pack_target(lineage) / SMALL_DIVISOR
                                        ? merge_add(merges, &merge_count, &packs[i])
                                        : NULL;
        if (merge != NULL) {
            *order = merge->order;
            return true;
        }
    }
    janitor->rewrite_ms =
        history_now_ms(broker) + (janitor->rewrite_after != 0 ? REWRITE_RETRY_MS : LOOK_MS);
    janitor->rewrite_after = 0;
    return false;
}

void janitor_on_rewritten(struct broker *broker, const struct pack_order *order, bool done)
{
    struct pack_janitor *janitor = &broker->history->janitor;
    if (!done) {
        janitor->rewrite_after = order->sources[0];
        janitor->rewrite_ms = history_now_ms(broker) + LOOK_MS;
    }
}

/* --- Objects ------------------------------------------------------------------------------ */

struct listing {
    size_t folder_size;
    struct buf *ids;
};

static bool on_object(void *context, const char *key, uint64_t size)
{
    const struct listing *listing = context;
    uint64_t id;
    (void)size;
    if (pack_name_parse(key + listing->folder_size, &id)) {
        buf_put_le64(listing->ids, id);
    }
    return listing->ids->size / 8 < (size_t)2 * PACKS_MAX;
}

static enum status run_list(struct archive_job *job, struct archive *archive)
{
    struct pack_janitor *janitor = CONTAINER_OF(job, struct pack_janitor, job);
    char folder[PACK_NAME_SIZE];
    pack_folder(janitor->batch_lineage, janitor->broker->group->name.text, folder);
    return archive_list(archive, &job->call, folder, on_object,
                        &(struct listing){strlen(folder), &janitor->batch});
}

static void list_after(struct pack_janitor *janitor, uint64_t period_ms)
{
    janitor->list_period_ms = period_ms < LIST_PERIOD_MAX_MS ? period_ms : LIST_PERIOD_MAX_MS;
    janitor->list_ms = history_now_ms(janitor->broker) + janitor->list_period_ms;
}

/* Returns whether the state lacks this pack, and can never record it. */
static bool is_orphan(const struct machine *machine, uint64_t id)
{
    return id < machine_packs_settled(machine) && machine_pack_find(machine, id) == NULL;
}

static void on_listed(struct archive_job *job, enum status status)
{
    struct pack_janitor *janitor = CONTAINER_OF(job, struct pack_janitor, job);
    const struct machine *machine = janitor->broker->machine;
    janitor->working = false;
    list_after(janitor, status == STATUS_OK ? 2 * janitor->list_period_ms : LIST_FIRST_MS);
    for (size_t at = 0; janitor->batch_lineage == janitor->lineage && at < janitor->batch.size;
         at += 8) {
        uint64_t id = le64_get(janitor->batch.data + at);
        if (is_orphan(machine, id)) {
            buf_put_le64(&janitor->doomed, id);
        }
    }
    buf_close(&janitor->batch);
}

static enum status run_remove(struct archive_job *job, struct archive *archive)
{
    struct pack_janitor *janitor = CONTAINER_OF(job, struct pack_janitor, job);
    enum status status = STATUS_OK;
    for (size_t at = 0; status == STATUS_OK && at < janitor->batch.size; at += 8) {
        char name[PACK_NAME_SIZE];
        pack_name(janitor->batch_lineage, janitor->broker->group->name.text,
                  le64_get(janitor->batch.data + at), name);
        status = archive_remove(archive, &job->call, name);
    }
    return status;
}

static void on_removed(struct archive_job *job, enum status status)
{
    struct pack_janitor *janitor = CONTAINER_OF(job, struct pack_janitor, job);
    janitor->working = false;
    if (status == STATUS_OK) {
        janitor->broker->history->report.objects_deleted += janitor->batch.size / 8;
    } else { // Drop the pending deletions; the next listing finds those objects again.
        buf_close(&janitor->doomed);
        list_after(janitor, LIST_FIRST_MS);
    }
    buf_close(&janitor->batch);
}

static void start_job(struct broker *broker, struct pack_janitor *janitor)
{
    size_t size = janitor->doomed.size < (size_t)8 * REMOVES_MAX ? janitor->doomed.size
                                                                 : (size_t)8 * REMOVES_MAX;
    ASSERT(!janitor->working && janitor->batch.size == 0 && janitor->lineage != 0);
    if (size > 0) {
        janitor->doomed.size -= size;
        buf_put(&janitor->batch, janitor->doomed.data + janitor->doomed.size, size);
    }
    for (size_t at = 0; at < size; at += 8) {
        ASSERT(is_orphan(broker->machine, le64_get(janitor->batch.data + at)));
    }
    janitor->job = (struct archive_job){.lane = ARCHIVE_LANE_HISTORY,
                                        .run = size > 0 ? run_remove : run_list,
                                        .done = size > 0 ? on_removed : on_listed};
    janitor->batch_lineage = janitor->lineage;
    janitor->working = true;
    broker->ports->archive.submit(broker->ports->archive.context, &janitor->job);
}

/* Queues the deletion of a pack's object once PACK_FORGET is applied. waiter->number is the id of
 * the backup (lineage) that holds the object. */
static void on_forgotten(struct broker *broker, const struct waiter *waiter,
                         const struct operation *operation, const struct operation_result *result)
{
    struct pack_janitor *janitor = &broker->history->janitor;
    ASSERT(janitor->forgetting > 0);
    janitor->forgetting--;
    if (operation != NULL && result->status == STATUS_OK && waiter->number == janitor->lineage) {
        ASSERT(machine_pack_find(broker->machine, operation->history.id) == NULL);
        buf_put_le64(&janitor->doomed, operation->history.id);
    }
}

static void forget_dead(struct broker *broker, struct pack_janitor *janitor)
{
    size_t count;
    const struct held_pack *packs = machine_packs(broker->machine, &count);
    uint64_t cutoff_ms = history_cutoff_ms(broker, broker->settings->archive.restore_window_ms);
    const struct backup_progress backup = machine_backup_progress(broker->machine);
    // While changes wait for their upload, keep the packs that the newest archived state needs,
    // however old that state is.
    if (backup.behind && backup.behind_ms <= cutoff_ms) {
        cutoff_ms = backup.behind_ms - 1;
    }
    for (size_t i = 0; i < count && janitor->forgetting < FORGETS_MAX; i++) {
        const struct waiter waiter = {.done = on_forgotten, .number = packs[i].pack.lineage};
        if (packs[i].live_runs == 0 && packs[i].changed_ms <= cutoff_ms &&
            history_propose(broker, OPERATION_PACK_FORGET,
                            &(struct operation_history){.id = packs[i].pack.id},
                            &waiter) == STATUS_OK) {
            janitor->forgetting++;
        }
    }
}

void janitor_tick(struct broker *broker)
{
    struct pack_janitor *janitor = &broker->history->janitor;
    uint64_t now = history_now_ms(broker);
    uint64_t lineage;
    if (!history_place(broker, &lineage) || lineage == 0) {
        return;
    }
    if (lineage != janitor->lineage || broker->state.term != janitor->term) {
        janitor->lineage = lineage;
        janitor->term = broker->state.term;
        list_after(janitor, LIST_FIRST_MS);
        buf_close(&janitor->doomed);
    }
    if (janitor->forgetting == 0 && now - janitor->looked_ms >= LOOK_MS) {
        janitor->looked_ms = now;
        forget_dead(broker, janitor);
    }
    bool packed = machine_packs_settled(broker->machine) > 1;
    if (!janitor->working && (janitor->doomed.size > 0 || (packed && now >= janitor->list_ms))) {
        start_job(broker, janitor);
    }
}
