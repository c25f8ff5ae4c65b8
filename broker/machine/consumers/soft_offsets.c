#include "broker/machine/consumers/soft_offsets.h"

#include "broker/machine/consumers/offset_row.h"
#include "broker/machine/paged/paged_table.h"
#include "common/base/min_max.h"

#include <stdlib.h>

struct soft_row {
    struct list waiting; /* In machine->offsets_soft. */
    const struct offset_row *row;
    uint64_t era;       /* The offsets count only while this is machine->soft_era. */
    struct buf offsets; /* One int64_t for each queue up to the last that was raised. */
};

/* With OFFSET_HELD. */
static int64_t logged_at(const struct offset_row *row, int32_t queue_id)
{
    return row != NULL && (uint32_t)queue_id < row->count ? row->offsets[queue_id] : OFFSET_NONE;
}

static int64_t *soft_at(const struct offset_row *row, int32_t queue_id)
{
    const struct soft_row *soft = row == NULL ? NULL : row->soft;
    return soft != NULL && (uint32_t)queue_id < soft->offsets.size / sizeof(int64_t)
               ? (int64_t *)(void *)soft->offsets.data + queue_id
               : NULL;
}

int64_t offset_row_shown(const struct machine *machine, const struct offset_row *row,
                         int32_t queue_id)
{
    int64_t logged = logged_at(row, queue_id);
    if (logged == OFFSET_NONE) {
        return OFFSET_NONE;
    }
    const int64_t *soft = soft_at(row, queue_id);
    bool counts = soft != NULL && row->soft->era == machine->soft_era && !machine->paged->applying;
    return i64_max(logged & ~OFFSET_HELD, counts ? *soft : 0);
}

int64_t offset_row_lower_soft(const struct offset_row *row, int32_t queue_id, int64_t offset)
{
    int64_t *soft = soft_at(row, queue_id);
    int64_t former = soft == NULL ? 0 : *soft;
    if (soft != NULL) {
        *soft = i64_min(*soft, offset);
    }
    return former;
}

void offset_row_free_soft(struct offset_row *row)
{
    if (row->soft != NULL) {
        list_remove(&row->soft->waiting);
        buf_close(&row->soft->offsets);
        free(row->soft);
        row->soft = NULL;
    }
}

bool machine_offset_logged(const struct machine *machine, struct slice group, struct slice topic,
                           int32_t queue_id, int64_t *offset)
{
    int64_t logged = logged_at(offset_row_find(machine, group, topic), queue_id);
    if (logged != OFFSET_NONE) {
        *offset = logged & ~OFFSET_HELD;
    }
    return logged != OFFSET_NONE;
}

struct offset_state machine_offset_state(const struct machine *machine,
                                         const struct offset_commit *at)
{
    return offset_row_state(offset_row_find(machine, at->group, at->topic),
                            machine_queue_find(machine, at->topic, at->queue_id));
}

enum offset_verdict machine_offset_foresee(const struct machine *machine,
                                           const struct operation_commit *told)
{
    const struct offset_commit *commit = &told->commit;
    const struct queue *queue = machine_queue_find(machine, commit->topic, commit->queue_id);
    if (queue == NULL || commit->offset < 0 || commit->offset > queue->offset_next) {
        return OFFSET_CHANGED; // Apply may know more of the queue by then.
    }
    const struct offset_row *row = offset_row_find(machine, commit->group, commit->topic);
    struct offset_state state = offset_row_state(row, queue);
    int64_t shown = offset_row_shown(machine, row, queue->id);
    state.offset = told->sets && commit->offset < shown ? shown : state.offset;
    return offset_rule(&state, told, 0, machine->meta.applied_index + 1);
}

void soft_offset_raise(struct machine *machine, const struct offset_commit *commit)
{
    struct offset_row *row = offset_row_find(machine, commit->group, commit->topic);
    ASSERT(row != NULL && (logged_at(row, commit->queue_id) & OFFSET_HELD) == 0);
    if (row->soft == NULL || row->soft->era != machine->soft_era) {
        offset_row_free_soft(row);
        row->soft = mem_alloc(sizeof *row->soft);
        *row->soft = (struct soft_row){.row = row, .era = machine->soft_era};
    }
    int64_t *soft;
    while ((soft = soft_at(row, commit->queue_id)) == NULL) {
        buf_put_le64(&row->soft->offsets, 0);
    }
    *soft = i64_max(*soft, commit->offset);
    if (!list_linked(&row->soft->waiting)) {
        list_append(&machine->offsets_soft, &row->soft->waiting);
    }
}

int64_t soft_offset_lower(struct machine *machine, const struct offset_commit *commit)
{
    const struct offset_row *row = offset_row_find(machine, commit->group, commit->topic);
    int64_t former = offset_row_lower_soft(row, commit->queue_id, commit->offset);
    return former > 0 && row->soft->era == machine->soft_era ? former : 0;
}

bool soft_offsets_oldest(const struct machine *machine, struct slice *group, struct slice *topic)
{
    if (list_empty(&machine->offsets_soft)) {
        return false;
    }
    const struct soft_row *soft =
        CONTAINER_OF(machine->offsets_soft.next, struct soft_row, waiting);
    *group = soft->row->group;
    *topic = soft->row->topic;
    return true;
}

void soft_offsets_take(struct machine *machine, struct operation_progress *progress)
{
    const struct offset_row *row = offset_row_find(machine, progress->group, progress->topic);
    progress->count = 0;
    if (row == NULL || row->soft == NULL || !list_linked(&row->soft->waiting)) {
        return;
    }
    list_remove(&row->soft->waiting);
    const int64_t *soft;
    for (int32_t id = 0; (soft = soft_at(row, id)) != NULL; id++) {
        if (*soft > i64_max(logged_at(row, id), 0)) {
            ASSERT(progress->count < OFFSETS_MAX);
            progress->queues[progress->count].id = id;
            progress->queues[progress->count++].offset = *soft;
        }
    }
}

void soft_offsets_forget(struct machine *machine)
{
    machine->soft_era++;
    while (!list_empty(&machine->offsets_soft)) {
        list_pop(&machine->offsets_soft);
    }
}
