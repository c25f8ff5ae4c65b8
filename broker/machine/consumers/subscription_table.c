/* The table of subscriptions. A row's key is KEY_SUBSCRIPTION, the group, a NUL and the topic. Its
 * value is a list of u64:
 *
 *   served time, flags (1 lapsed, 2 muted),
 *   of the missed messages: count, rule, first and last store time, first and last deletion,
 *   for each queue up to the last that has either: start, end
 */
#include "broker/machine/consumers/subscription_table.h"

#include "broker/machine/items/name_lists.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/state/feature.h"
#include "common/base/scoped.h"
#include "common/remoting/names.h"

#include <stdlib.h>

enum { HEAD_SIZE = 64, RANGE_SIZE = 16, FLAG_LAPSED = 1, FLAG_MUTED = 2 };

static struct key key_of(struct slice group, struct slice topic)
{
    struct key key = key_offsets(group, topic);
    key.bytes[0] = KEY_SUBSCRIPTION;
    return key;
}

struct subscription_row *subscription_find(const struct machine *machine, struct slice group,
                                           struct slice topic)
{
    if (group.size > NAME_MAX_SIZE || topic.size > NAME_MAX_SIZE) {
        return NULL;
    }
    const struct key key = key_of(group, topic);
    struct map_node *node = map_find(&machine->subscriptions.rows, key_slice(&key));
    return node == NULL ? NULL : CONTAINER_OF(node, struct subscription_row, node);
}

const struct map *machine_subscriptions(const struct machine *machine)
{
    return &machine->subscriptions.rows;
}

static struct subscription_row *add(struct subscription_table *table, struct slice key)
{
    struct subscription_row *row = mem_zalloc(sizeof *row + key.size);
    key.data = memcpy(row->key, key.data, key.size);
    bool valid = key_offsets_parse(key, &row->group, &row->topic);
    ASSERT(valid);
    map_put(&table->rows, &row->node, key);
    name_lists_add(&table->by_topic, row->topic, &row->same_topic);
    name_lists_add(&table->by_group, row->group, &row->same_group);
    return row;
}

struct subscription_row *subscription_begin(struct machine *machine, struct slice group,
                                            struct slice topic)
{
    struct subscription_row *row = subscription_find(machine, group, topic);
    if (row == NULL && machine_has(machine, CAPABILITY_SUBSCRIPTIONS) && !group_is_system(group) &&
        !slice_equals_text(group, GROUP_DEAD_LETTERS) && topic_find(machine, topic) != NULL) {
        const struct key key = key_of(group, topic);
        row = add(&machine->subscriptions, key_slice(&key));
        row->served_ms = machine->meta.clock_ms;
        subscription_touch(machine, row);
    }
    return row;
}

void subscription_touch(struct machine *machine, struct subscription_row *row)
{
    if (!list_linked(&row->dirty)) {
        list_append(&machine->subscriptions.dirty, &row->dirty);
        machine->dirty_size += row->node.key.size + HEAD_SIZE + (row->queue_count * RANGE_SIZE);
    }
}

bool subscription_grow(struct machine *machine, struct subscription_row *row, uint32_t count)
{
    struct subscription_table *table = &machine->subscriptions;
    if (count <= row->queue_count) {
        return true;
    }
    if (table->range_count + (count - row->queue_count) > OFFSETS_TOTAL_MAX) {
        return false;
    }
    row->queues = mem_realloc(row->queues, count * sizeof *row->queues);
    for (; row->queue_count < count; table->range_count++) {
        row->queues[row->queue_count++] = (struct owed_range){NO_START, 0};
    }
    return true;
}

static void forget(struct subscription_table *table, struct subscription_row *row)
{
    table->range_count -= row->queue_count;
    map_remove(&table->rows, &row->node);
    name_lists_remove(&table->by_topic, &row->same_topic);
    name_lists_remove(&table->by_group, &row->same_group);
    list_remove(&row->dirty);
    free(row->queues);
    free(row);
}

void subscription_delete(struct machine *machine, struct subscription_row *row)
{
    if (row != NULL) {
        kv_batch_delete(machine->deletes, row->node.key);
        forget(&machine->subscriptions, row);
    }
}

void subscriptions_delete_topic(struct machine *machine, struct topic *topic)
{
    const struct list *rows;
    while ((rows = name_lists_find(&machine->subscriptions.by_topic, topic->node.key)) != NULL) {
        subscription_delete(machine, CONTAINER_OF(rows->next, struct subscription_row, same_topic));
    }
}

void subscriptions_delete_group(struct machine *machine, struct slice group)
{
    const struct list *rows;
    while ((rows = name_lists_find(&machine->subscriptions.by_group, group)) != NULL) {
        subscription_delete(machine, CONTAINER_OF(rows->next, struct subscription_row, same_group));
    }
}

void subscriptions_close(struct machine *machine)
{
    struct subscription_table *table = &machine->subscriptions;
    MAP_FOREACH(node, &table->rows)
    {
        forget(table, CONTAINER_OF(node, struct subscription_row, node));
    }
    map_close(&table->rows);
    name_lists_close(&table->by_topic);
    name_lists_close(&table->by_group);
}

/* --- The store ---------------------------------------------------------------------------- */

static struct slice encode(const struct subscription_row *row, struct buf *out)
{
    const struct missed *missed = &row->missed;
    const uint64_t head[HEAD_SIZE / 8] = {row->served_ms,
                                          (row->lapsed ? FLAG_LAPSED : 0U) |
                                              (row->muted ? FLAG_MUTED : 0U),
                                          missed->count,
                                          missed->eviction.rule,
                                          missed->eviction.first_ms,
                                          missed->eviction.last_ms,
                                          missed->began_ms,
                                          missed->ended_ms};
    buf_clear(out);
    for (size_t i = 0; i < HEAD_SIZE / 8; i++) {
        buf_put_le64(out, head[i]);
    }
    for (uint32_t i = 0; i < row->queue_count; i++) {
        buf_put_le64(out, (uint64_t)row->queues[i].start);
        buf_put_le64(out, (uint64_t)row->queues[i].end);
    }
    return buf_slice(out);
}

enum status subscription_load(struct machine *machine, struct slice key, struct slice value)
{
    struct slice group;
    struct slice topic;
    uint64_t head[HEAD_SIZE / 8];
    if (!key_offsets_parse(key, &group, &topic) || group.size > NAME_MAX_SIZE ||
        topic.size > NAME_MAX_SIZE || value.size < HEAD_SIZE || value.size % RANGE_SIZE != 0) {
        return STATUS_CORRUPT;
    }
    for (size_t i = 0; i < HEAD_SIZE / 8; i++) {
        head[i] = le64_get(value.data + (8 * i));
    }
    struct subscription_row *row = add(&machine->subscriptions, key);
    if (head[3] > LOSS_RULE_LAST ||
        !subscription_grow(machine, row, (uint32_t)((value.size - HEAD_SIZE) / RANGE_SIZE))) {
        return STATUS_CORRUPT;
    }
    row->served_ms = head[0];
    row->lapsed = (head[1] & FLAG_LAPSED) != 0;
    row->muted = (head[1] & FLAG_MUTED) != 0;
    row->missed =
        (struct missed){head[2], {(enum loss_rule)head[3], head[4], head[5]}, head[6], head[7]};
    for (size_t i = 0; i < row->queue_count; i++) {
        const uint8_t *range = value.data + HEAD_SIZE + (i * RANGE_SIZE);
        row->queues[i] =
            (struct owed_range){(int64_t)le64_get(range), (int64_t)le64_get(range + 8)};
    }
    return STATUS_OK;
}

void subscriptions_checkpoint(struct machine *machine, struct kv_batch *batch)
{
    SCOPED(buf_close) struct buf value = {0};
    for (struct list *node; (node = list_pop(&machine->subscriptions.dirty)) != NULL;) {
        const struct subscription_row *row = CONTAINER_OF(node, struct subscription_row, dirty);
        kv_batch_put(batch, row->node.key, encode(row, &value));
    }
}

uint64_t subscriptions_hash(const struct machine *machine)
{
    SCOPED(buf_close) struct buf value = {0};
    uint64_t hash = 0;
    MAP_FOREACH(node, &machine->subscriptions.rows)
    {
        hash +=
            machine_item_hash(KEY_SUBSCRIPTION, node->key,
                              encode(CONTAINER_OF(node, struct subscription_row, node), &value));
    }
    return hash;
}
