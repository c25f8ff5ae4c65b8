/* Consumer offsets: per group and topic one row with the offsets of all its queues.
 *
 * An offset that was reset is held: running consumers go on committing where they were, which must
 * not undo it. A commit of the very offset shows that one has taken note, and ends that. */
#include "broker/machine/consumers/backlog.h"
#include "broker/machine/consumers/offset_row.h"
#include "broker/machine/consumers/reader_items.h"
#include "broker/machine/consumers/soft_offsets.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/state/item_store.h"

#include <stdlib.h>

enum { OFFSETS_ROW_OVERHEAD = 64 };

static struct offset_row *row_find(const struct machine *machine, struct slice group,
                                   struct slice topic);
static struct offset_row *row_new(struct machine *machine, const struct key *key);
static void row_grow(struct machine *machine, struct offset_row *row, uint32_t count);
static void row_free(struct offset_row *row);
static void row_delete(struct machine *machine, struct offset_row *row);
static struct offset_row *row_get(struct machine *machine, struct slice group,
                                  const struct topic *topic, int32_t queue_id);
static int64_t row_at(const struct offset_row *row, int32_t queue_id);
static void row_set(struct machine *machine, struct offset_row *row, int32_t queue_id,
                    int64_t after);
static enum status commit_apply(struct machine *machine, const struct offset_commit *commit,
                                bool bounded);

void apply_offsets(struct machine *machine, const struct operation *operation,
                   struct operation_result *result)
{
    const struct operation_offsets *offsets = &operation->offsets;
    // Commits of many clients share an operation: one that is refused does not harm the others.
    result->status = STATUS_OK;
    uint32_t accepted = 0;
    for (uint32_t i = 0; i < offsets->count; i++) {
        enum status status =
            commit_apply(machine, &offsets->commits[i], operation->version >= VERSION_SECOND);
        if (status == STATUS_OK) {
            accepted++;
        } else if (result->status == STATUS_OK) {
            result->status = status;
        }
    }
    if (accepted > 0) {
        result->status = STATUS_OK;
    }
}

static bool held(int64_t stored)
{
    return stored != OFFSET_NONE && (stored & OFFSET_HELD) != 0;
}

static int64_t offset_after(int64_t stored, const struct offset_commit *commit)
{
    if (commit->reset) {
        return commit->offset | OFFSET_HELD;
    }
    if (held(stored)) {
        return (commit->offset | OFFSET_HELD) == stored ? commit->offset : stored;
    }
    return commit->offset > stored ? commit->offset : stored;
}

/* Offsets of another group were copied to this one as they were, and may lie beyond the end, too.
 */
static bool ends_reset(const struct machine *machine, const struct offset_commit *commit)
{
    int64_t target;
    return machine_offset_held(machine, commit->group, commit->topic, commit->queue_id, &target) &&
           target == commit->offset;
}

/* Bounded: a consumer that goes on where a queue ended that was deleted, or lost with its replicas,
 * must not leave its offset to the new one, whose messages it would skip. */
static enum status commit_apply(struct machine *machine, const struct offset_commit *commit,
                                bool bounded)
{
    struct topic *topic = topic_find(machine, commit->topic);
    if (topic == NULL) {
        return STATUS_TOPIC_UNKNOWN;
    }
    if (commit->queue_id < 0 || (uint32_t)commit->queue_id >= topic->queue_count) {
        return STATUS_QUEUE_INVALID;
    }
    struct name group;
    if (commit->group.size == 0 || !name_set(&group, commit->group)) {
        return STATUS_GROUP_INVALID;
    }
    if (commit->offset < 0) {
        return STATUS_OK; // Some clients say -1 for "nothing yet".
    }
    if (commit->offset > OFFSET_MAX) {
        return STATUS_INVALID_ARGUMENT;
    }
    int64_t end = bounded ? topic->queues[commit->queue_id].offset_next : OFFSET_MAX;
    if (!commit->reset && commit->offset > end && !ends_reset(machine, commit)) {
        return STATUS_OK;
    }
    struct offset_row *row = row_get(machine, commit->group, topic, commit->queue_id);
    if (row == NULL) {
        return STATUS_LIMIT;
    }
    if (commit->reset) {
        offset_row_lower_soft(row, commit->queue_id, 0);
        STATE_RAISE(offset_reset, machine, commit->group, commit->topic, commit->queue_id);
    }
    int64_t before = row_at(row, commit->queue_id);
    int64_t after = offset_after(held(before) || before <= end ? before : OFFSET_NONE, commit);
    if (after != before) {
        row_set(machine, row, commit->queue_id, after);
        if (commit->reset) {
            queue_report(machine, &topic->queues[commit->queue_id]);
        }
    }
    return STATUS_OK;
}

void apply_offset_set(struct machine *machine, const struct operation *operation,
                      struct operation_result *result)
{
    const struct operation_offset_set *set = &operation->offset_set;
    const struct offset_commit *commit = &set->commit;
    result->status = commit_apply(machine, commit, true);
    struct offset_row *row = row_find(machine, commit->group, commit->topic);
    if (result->status != STATUS_OK || row == NULL || commit->offset < 0) {
        return;
    }
    int64_t stored = row_at(row, commit->queue_id);
    if (held(stored) || commit->offset >= stored) {
        return;
    }
    if (machine->meta.clock_ms > set->deadline_ms) {
        result->status = STATUS_STALE; // Later commits may have overtaken it.
        return;
    }
    STATE_RAISE(offset_reset, machine, commit->group, commit->topic, commit->queue_id);
    row_set(machine, row, commit->queue_id, commit->offset);
    queue_report(machine, &topic_find(machine, commit->topic)->queues[commit->queue_id]);
}

void apply_progress(struct machine *machine, const struct operation *operation,
                    struct operation_result *result)
{
    const struct operation_progress *progress = &operation->progress;
    struct offset_row *row = row_find(machine, progress->group, progress->topic);
    result->status = row == NULL ? STATUS_NOT_FOUND : STATUS_OK;
    for (uint32_t i = 0; row != NULL && i < progress->count; i++) {
        const struct offset_commit commit = {.group = progress->group,
                                             .topic = progress->topic,
                                             .queue_id = progress->queues[i].id,
                                             .offset = progress->queues[i].offset};
        if (machine_offset_advances(machine, &commit)) {
            row_set(machine, row, commit.queue_id, commit.offset);
        }
    }
}

enum status offset_move(struct machine *machine, struct slice group, struct topic *topic,
                        int32_t queue_id, int64_t offset)
{
    struct offset_row *row = row_get(machine, group, topic, queue_id);
    if (row == NULL) {
        return STATUS_LIMIT;
    }
    offset_row_lower_soft(row, queue_id, offset);
    row_set(machine, row, queue_id, offset);
    return STATUS_OK;
}

void offsets_lower_to_ends(struct machine *machine)
{
    MAP_FOREACH(node, &machine->offsets)
    {
        struct offset_row *row = CONTAINER_OF(node, struct offset_row, node);
        const struct topic *topic = topic_find(machine, row->topic);
        for (uint32_t i = 0; topic != NULL && i < row->count && i < topic->queue_count; i++) {
            int64_t end = topic->queues[i].offset_next;
            if (row->offsets[i] != OFFSET_NONE && (row->offsets[i] & ~OFFSET_HELD) > end) {
                row_set(machine, row, (int32_t)i, end);
            }
        }
    }
}

void offsets_delete_topic(struct machine *machine, struct topic *deleted)
{
    struct slice topic = name_slice(&deleted->name);
    MAP_FOREACH(node, &machine->offsets)
    {
        struct offset_row *row = CONTAINER_OF(node, struct offset_row, node);
        if (slice_equals(row->topic, topic)) {
            row_delete(machine, row);
        }
    }
}

void offsets_delete_group(struct machine *machine, struct slice group)
{
    MAP_FOREACH(node, &machine->offsets)
    {
        struct offset_row *row = CONTAINER_OF(node, struct offset_row, node);
        if (slice_equals(row->group, group)) {
            row_delete(machine, row);
        }
    }
}

static struct offset_row *row_find(const struct machine *machine, struct slice group,
                                   struct slice topic)
{
    if (group.size > NAME_MAX_SIZE || topic.size > NAME_MAX_SIZE) {
        return NULL;
    }
    struct key key = key_offsets(group, topic);
    struct map_node *node = map_find(&machine->offsets, key_slice(&key));
    return node == NULL ? NULL : CONTAINER_OF(node, struct offset_row, node);
}

static struct offset_row *row_new(struct machine *machine, const struct key *key)
{
    struct offset_row *row = mem_zalloc(sizeof *row + key->size);
    row->key_size = key->size;
    memcpy(row->key, key->bytes, key->size);
    struct slice bytes = slice_of(row->key, row->key_size);
    bool whole = key_offsets_parse(bytes, &row->group, &row->topic);
    ASSERT(whole);
    map_put(&machine->offsets, &row->node, bytes);
    return row;
}

static void row_grow(struct machine *machine, struct offset_row *row, uint32_t count)
{
    if (count <= row->count) {
        return;
    }
    row->offsets = mem_realloc(row->offsets, count * sizeof *row->offsets);
    for (uint32_t i = row->count; i < count; i++) {
        row->offsets[i] = OFFSET_NONE;
    }
    machine->offset_count += count - row->count;
    row->count = count;
}

/* A row in which this queue's offset can be set; NULL: there are too many, of rows or in them. */
static struct offset_row *row_get(struct machine *machine, struct slice group,
                                  const struct topic *topic, int32_t queue_id)
{
    struct key key = key_offsets(group, name_slice(&topic->name));
    struct map_node *node = map_find(&machine->offsets, key_slice(&key));
    struct offset_row *row = node == NULL ? NULL : CONTAINER_OF(node, struct offset_row, node);
    uint32_t count = row == NULL ? 0 : row->count;
    uint32_t needed = (uint32_t)queue_id + 1;
    if ((row == NULL && machine->offsets.count >= OFFSET_ROWS_MAX) ||
        (needed > count && machine->offset_count + (needed - count) > OFFSETS_TOTAL_MAX)) {
        return NULL;
    }
    if (row == NULL) {
        row = row_new(machine, &key);
        reader_confirm(machine, slice_from(key_slice(&key), 1), item_stamp_now(machine));
    }
    return row;
}

static int64_t row_at(const struct offset_row *row, int32_t queue_id)
{
    return (uint32_t)queue_id < row->count ? row->offsets[queue_id] : OFFSET_NONE;
}

/* Only now it gets a place for the queue: what is not written may not change. */
static void row_set(struct machine *machine, struct offset_row *row, int32_t queue_id,
                    int64_t after)
{
    int64_t before = row_at(row, queue_id);
    row_grow(machine, row, (uint32_t)queue_id + 1);
    row->offsets[queue_id] = after;
    machine->offsets_held += held(after);
    machine->offsets_held -= held(before);
    if (!list_linked(&row->dirty)) {
        list_append(&machine->offsets_dirty, &row->dirty);
        machine->dirty_size += OFFSETS_ROW_OVERHEAD + (size_t)row->count * sizeof *row->offsets;
    }
}

static void row_free(struct offset_row *row)
{
    list_remove(&row->dirty);
    offset_row_free_soft(row);
    free(row->offsets);
    free(row);
}

static void row_delete(struct machine *machine, struct offset_row *row)
{
    kv_batch_delete(machine->deletes, slice_of(row->key, row->key_size));
    for (uint32_t i = 0; i < row->count; i++) {
        machine->offsets_held -= held(row->offsets[i]);
    }
    machine->offset_count -= row->count;
    map_remove(&machine->offsets, &row->node);
    row_free(row);
}

enum status offsets_load(struct machine *machine, struct slice key, struct slice value)
{
    struct slice group;
    struct slice topic;
    uint32_t count;
    if (!key_offsets_parse(key, &group, &topic) || group.size > NAME_MAX_SIZE ||
        topic.size > NAME_MAX_SIZE || offsets_row_decode(value, &count) != STATUS_OK) {
        return STATUS_CORRUPT;
    }
    struct key own = key_offsets(group, topic);
    struct offset_row *row = row_new(machine, &own);
    row_grow(machine, row, count);
    for (uint32_t i = 0; i < count; i++) {
        row->offsets[i] = offsets_row_get(value, i);
        machine->offsets_held += held(row->offsets[i]);
    }
    return STATUS_OK;
}

void offsets_checkpoint(struct machine *machine, struct kv_batch *batch)
{
    struct buf value = {0};
    for (struct list *node; (node = list_pop(&machine->offsets_dirty)) != NULL;) {
        const struct offset_row *row = CONTAINER_OF(node, struct offset_row, dirty);
        buf_clear(&value);
        offsets_row_encode(row->offsets, row->count, &value);
        kv_batch_put(batch, slice_of(row->key, row->key_size), buf_slice(&value));
    }
    buf_close(&value);
}

uint64_t offsets_hash(const struct machine *machine)
{
    uint64_t hash = 0;
    struct buf value = {0};
    MAP_FOREACH(node, &machine->offsets)
    {
        const struct offset_row *row = CONTAINER_OF(node, struct offset_row, node);
        buf_clear(&value);
        offsets_row_encode(row->offsets, row->count, &value);
        hash +=
            machine_item_hash(KEY_OFFSETS, slice_of(row->key, row->key_size), buf_slice(&value));
    }
    buf_close(&value);
    return hash;
}

void offsets_close(struct machine *machine)
{
    for (struct map_node *node; (node = map_first(&machine->offsets)) != NULL;) {
        map_remove(&machine->offsets, node);
        row_free(CONTAINER_OF(node, struct offset_row, node));
    }
    map_close(&machine->offsets);
}

bool machine_offset_find(const struct machine *machine, struct slice group, struct slice topic,
                         int32_t queue_id, int64_t *offset)
{
    const struct offset_row *row = row_find(machine, group, topic);
    if (row == NULL || queue_id < 0 || (uint32_t)queue_id >= row->count ||
        row->offsets[queue_id] == OFFSET_NONE) {
        return false;
    }
    *offset = offset_row_shown(machine, row, queue_id);
    return true;
}

uint32_t machine_offset_count(const struct machine *machine, struct slice group,
                              const struct topic *topic)
{
    const struct offset_row *row = row_find(machine, group, name_slice(&topic->name));
    uint32_t count = 0;
    int32_t readable = topic_readable_count(topic);
    for (int32_t id = 0; row != NULL && id < readable; id++) {
        count += row_at(row, id) != OFFSET_NONE;
    }
    return count;
}

bool machine_offset_held(const struct machine *machine, struct slice group, struct slice topic,
                         int32_t queue_id, int64_t *offset)
{
    const struct offset_row *row =
        machine->offsets_held == 0 ? NULL : row_find(machine, group, topic);
    if (row == NULL || queue_id < 0 || (uint32_t)queue_id >= row->count ||
        !held(row->offsets[queue_id])) {
        return false;
    }
    *offset = row->offsets[queue_id] & ~OFFSET_HELD;
    return true;
}

struct offset_row *offset_row_find(const struct machine *machine, struct slice group,
                                   struct slice topic)
{
    return row_find(machine, group, topic);
}

uint64_t offset_row_unread(const struct machine *machine, const struct offset_row *row,
                           const struct queue *queue)
{
    int64_t offset = offset_row_shown(machine, row, queue->id);
    offset = offset > queue->offset_first ? offset : queue->offset_first;
    return offset < queue->offset_next ? (uint64_t)(queue->offset_next - offset) : 0;
}

enum status offsets_scan(const struct machine *machine, struct buf *cursor, size_t budget,
                         offset_row_visit *visit, void *context)
{
    const struct map *rows = &machine->offsets;
    bool resumes = cursor->size > 0;
    const struct map_node *node = resumes ? map_find(rows, buf_slice(cursor)) : map_first(rows);
    buf_clear(cursor);
    if (node == NULL) {
        return resumes ? STATUS_STALE : STATUS_OK;
    }
    size_t spent = 0;
    for (const struct list *at = &node->order; at != &rows->order; at = at->next) {
        const struct offset_row *row = CONTAINER_OF(at, struct offset_row, node.order);
        if (spent >= budget) {
            buf_put_slice(cursor, row->node.key);
            return STATUS_PENDING;
        }
        spent += visit(context, row, row->group, row->topic);
    }
    return STATUS_OK;
}

struct offsets_visitor {
    const struct machine *machine;
    offset_visit *visit;
    void *context;
    size_t queues;
};

static size_t visit_row(void *context, const struct offset_row *row, struct slice group,
                        struct slice topic)
{
    struct offsets_visitor *visitor = context;
    for (uint32_t i = 0; i < row->count; i++) {
        if (row->offsets[i] != OFFSET_NONE) {
            visitor->visit(visitor->context, group, topic, (int32_t)i,
                           offset_row_shown(visitor->machine, row, (int32_t)i));
        }
    }
    visitor->queues += row->count;
    return 1;
}

enum status machine_offsets_next(const struct machine *machine, struct buf *cursor, size_t *queues,
                                 offset_visit *visit, void *context)
{
    struct offsets_visitor visitor = {.machine = machine, .visit = visit, .context = context};
    enum status status = offsets_scan(machine, cursor, 1, visit_row, &visitor);
    *queues += visitor.queues;
    return status;
}

struct backlog_visitor {
    const struct machine *machine;
    backlog_visit *visit;
    void *context;
};

static size_t visit_backlog(void *context, const struct offset_row *row, struct slice group,
                            struct slice name)
{
    enum { ROW_COST = 8 }; // Its lookups, in queues.
    const struct backlog_visitor *visitor = context;
    const struct topic *topic = machine_topic_find(visitor->machine, name);
    if (topic == NULL) {
        return ROW_COST;
    }
    uint64_t messages = 0;
    bool pops = machine_popped_total(visitor->machine) > 0;
    int32_t readable = topic_readable_count(topic);
    for (int32_t id = 0; id < readable; id++) {
        messages += offset_row_unread(visitor->machine, row, &topic->queues[id]);
        messages += pops ? machine_popped_count(visitor->machine, group, name, id) : 0;
    }
    visitor->visit(visitor->context, group, name, messages);
    return ROW_COST + topic->queue_count;
}

enum status machine_backlog_scan(const struct machine *machine, struct buf *cursor, size_t budget,
                                 backlog_visit *visit, void *context)
{
    struct backlog_visitor visitor = {machine, visit, context};
    return readers_scan(machine, cursor, budget, visit_backlog, &visitor);
}

void machine_offsets_visit(const struct machine *machine,
                           void (*visit)(void *context, struct slice group, struct slice topic,
                                         int32_t queue_id, int64_t offset),
                           void *context)
{
    MAP_FOREACH(node, &machine->offsets)
    {
        const struct offset_row *row = CONTAINER_OF(node, struct offset_row, node);
        for (uint32_t i = 0; i < row->count; i++) {
            if (row->offsets[i] != OFFSET_NONE) {
                visit(context, row->group, row->topic, (int32_t)i,
                      offset_row_shown(machine, row, (int32_t)i));
            }
        }
    }
}
