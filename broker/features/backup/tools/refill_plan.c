#include "broker/features/backup/tools/refill_plan.h"

#include "broker/features/tiering/requests/history_walk.h"
#include "broker/features/tiering/requests/readers/pack_names.h"
#include "broker/features/tiering/state/packs.h"

#include <stdlib.h>

struct resumption {
    struct topic_part *part;
    struct queue_start *start;
    /* The offset that the next message gets in the new queue; -1: before the first message. */
    int64_t copy_offset;
};

/* Skips the messages of `source` that the new queue already has. That queue begins at the first
 * message's original offset, and has no gaps. */
static bool skip_copied(void *context, const struct history_source *source)
{
    struct resumption *resumption = context;
    int64_t at = resumption->copy_offset < 0 ? source->offset : resumption->copy_offset;
    int64_t left = resumption->start->copied_end > at ? resumption->start->copied_end - at : 0;
    int64_t copied = left < source->count ? left : source->count;
    resumption->part->messages += (uint64_t)copied;
    resumption->part->renumbered += at != source->offset ? (uint64_t)copied : 0;
    resumption->start->offset = source->offset + copied;
    resumption->copy_offset = at + copied;
    return left > source->count;
}

enum status refill_plan_resume(struct topic_part *part, const struct queue *queue,
                               struct queue_start *start)
{
    start->offset = 0;
    return start->copied_end == 0 ? STATUS_OK
                                  : history_sources(part->state.machine, queue, 0, skip_copied,
                                                    &(struct resumption){part, start, -1});
}

struct planned_read {
    uint64_t rank;
    uint64_t pack_id; /* The history pack to read; 0: read an object of the log instead. */
    size_t ordinal;   /* If pack_id is 0, the index of the object in the archived log. */
    struct pack_range block;
};

struct planning {
    const struct topic_part *part;
    struct pack_survey survey;
    struct log_spool *spool;
    bool in_log_order;
    struct buf reads;
    uint64_t lost_id;
};

static bool note_source(void *context, const struct history_source *source)
{
    struct planning *planning = context;
    struct planned_read read = {.rank = planning->in_log_order ? source->position
                                                               : planning->reads.size};
    if (source->run != NULL) {
        read.pack_id = source->run->pack_id;
        read.block = source->run->block;
        planning->lost_id = pack_survey_lacks(&planning->survey, read.pack_id) ? read.pack_id : 0;
    } else if (planning->spool == NULL) {
        return false; // Stop at the first message in the log, since no history pack follows it.
    } else {
        read.ordinal = log_spool_foresee(planning->spool, source->source);
        read.rank = planning->in_log_order ? source->source : read.rank;
    }
    if (planning->spool != NULL && read.ordinal != SIZE_MAX) {
        buf_put(&planning->reads, &read, sizeof read);
    }
    return planning->lost_id == 0;
}

static int compare_reads(const void *a, const void *b)
{
    uint64_t left = ((const struct planned_read *)a)->rank;
    uint64_t right = ((const struct planned_read *)b)->rank;
    return (left > right) - (left < right);
}

static void announce(const struct topic_part *part, struct planned_read *reads, size_t count)
{
    qsort(reads, count, sizeof *reads, compare_reads);
    for (size_t i = 0; i < count; i++) {
        const struct held_pack *held = machine_pack_find(part->state.machine, reads[i].pack_id);
        char name[PACK_NAME_SIZE];
        if (reads[i].pack_id == 0) {
            archived_log_expect(&part->log, reads[i].ordinal);
        } else if (held->pack.lineage != 0) {
            pack_name(held->pack.lineage, part->log.signature.place.group.text, held->pack.id,
                      name);
            archive_expect_range(part->log.archive, name,
                                 pack_archive_range(reads[i].block, held->pack.size));
        }
    }
}

enum status refill_plan_reads(const struct topic_part *part, const struct queue_start *starts,
                              int32_t count, bool in_log_order, struct log_spool *spool)
{
    const struct archived_log *log = &part->log;
    const char *group = log->signature.place.group.text;
    struct machine *machine = part->state.machine;
    struct planning planning = {.part = part, .spool = spool, .in_log_order = in_log_order};
    enum status status = STATUS_OK;
    if (spool == NULL && topic_has_history(part->topic)) {
        pack_survey_begin(&planning.survey, machine);
        status = pack_survey_run(&planning.survey, log->archive, log->call, group);
    }
    for (int32_t i = 0; i < count && status == STATUS_OK && planning.lost_id == 0; i++) {
        status = history_sources(machine, &part->topic->queues[i],
                                 starts == NULL ? 0 : starts[i].offset, note_source, &planning);
    }
    if (planning.lost_id != 0) {
        char name[PACK_NAME_SIZE];
        pack_name(machine_pack_find(machine, planning.lost_id)->pack.lineage, group,
                  planning.lost_id, name);
        status =
            object_fail(log->call, STATUS_NOT_FOUND,
                        "the archive lacks history of the topic: %s is missing or truncated", name);
    }
    if (status == STATUS_OK && planning.reads.size > 0) {
        announce(part, (struct planned_read *)(void *)planning.reads.data,
                 planning.reads.size / sizeof(struct planned_read));
    }
    buf_close(&planning.reads);
    pack_survey_close(&planning.survey);
    return status;
}
