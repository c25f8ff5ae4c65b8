/* The items that record which consumer group reads which topic (reader_items.h). Such a "reader"
 * has the key of the consumer group's offsets, with ITEM_READER as the first byte. */
#include "broker/machine/consumers/reader_items.h"

#include "broker/machine/consumers/offset_row.h"
#include "broker/machine/consumers/readers.h"
#include "broker/machine/consumers/trails.h"
#include "broker/machine/items/name_lists.h"
#include "broker/machine/state/item_store.h"
#include "common/base/decimal.h"
#include "common/base/min_max.h"
#include "common/remoting/names.h"

#include <inttypes.h>
#include <stdlib.h>

enum { ITEM_COST = 4 }; /* The cost of one item in a scan's budget, which counts queues. */
/* The range of stamps for readers that predate feature level 4. Each deletion that such a reader
 * survives adds 2 to its stamp. */
enum { STAMP_OLD = STAMP_WEAK + 1, STAMP_OLD_MAX = 1000000 };

static bool split(struct slice pair, struct slice *group, struct slice *topic)
{
    const uint8_t *end = memchr(pair.data, 0, pair.size);
    if (end == NULL) {
        return false;
    }
    *group = slice_of(pair.data, (size_t)(end - pair.data));
    *topic = slice_from(pair, group->size + 1);
    return group->size > 0 && group->size <= NAME_MAX_SIZE && topic->size <= NAME_MAX_SIZE;
}

static bool is_reader(const struct item *item, struct slice *group, struct slice *topic)
{
    return item->present && item->node.key.data[0] == ITEM_READER &&
           split(slice_from(item->node.key, 1), group, topic);
}

/* NULL unless it is present. */
static const struct item *reader_of(const struct machine *machine, struct slice group,
                                    struct slice topic)
{
    struct key key = key_offsets(group, topic);
    key.bytes[0] = ITEM_READER;
    const struct item *item = machine_item_find(machine, key_slice(&key));
    return item != NULL && item->present ? item : NULL;
}

static bool reads_only_elsewhere(const struct machine *machine, const struct item *item,
                                 struct slice *group, struct slice *topic)
{
    return is_reader(item, group, topic) && topic_find(machine, *topic) != NULL &&
           offset_row_find(machine, *group, *topic) == NULL;
}

void reader_confirm(struct machine *machine, struct slice pair, uint64_t since, uint64_t chosen_ms)
{
    struct slice group;
    struct slice topic;
    if (!machine_has(machine, CAPABILITY_READERS) || !split(pair, &group, &topic) ||
        group_is_system(group) || !topic_has_item(topic) ||
        offset_row_find(machine, group, topic) == NULL) {
        return;
    }
    const struct item_key key = item_key(ITEM_READER, pair);
    const struct item *item = machine_item_find(machine, item_key_slice(&key));
    if (item == NULL || !item->present) {
        char value[DECIMAL_SIZE_MAX];
        item_store(machine, item_key_slice(&key), item_stamp_after(item, since), true,
                   slice_of(value, decimal_format((int64_t)chosen_ms, value)));
    }
}

static void begin_row(struct machine *machine, enum item_kind kind, struct slice key)
{
    (void)kind;
    reader_confirm(machine, slice_from(key, 1), STAMP_OLD, CHOICE_ALL);
}

void readers_begin(struct machine *machine)
{
    items_visit_sorted(machine, &machine->offsets, ITEM_READER, begin_row);
}

bool readers_include(const struct machine *machine, struct slice name)
{
    return machine_has(machine, CAPABILITY_READERS) &&
           name_lists_find(&machine->items.readers_by_group, name) != NULL;
}

static int compare_sequences(const void *left, const void *right)
{
    uint64_t a = (*(const struct item *const *)left)->sequence;
    uint64_t b = (*(const struct item *const *)right)->sequence;
    return (a > b) - (a < b);
}

void readers_forget(struct machine *machine, enum item_kind kind, struct slice name)
{
    const struct item_table *table = &machine->items;
    const struct list *list = name_lists_find(
        kind == ITEM_TOPIC ? &table->readers_by_topic : &table->readers_by_group, name);
    struct buf found = {};
    for (const struct list *at = list; list != NULL && (at = at->next) != list;) {
        const struct item *item = kind == ITEM_TOPIC ? CONTAINER_OF(at, struct item, same_topic)
                                                     : CONTAINER_OF(at, struct item, same_group);
        buf_put(&found, (const void *)&item, sizeof(const struct item *));
    }
    if (found.data == NULL) {
        return;
    }
    const struct item **items = (const struct item **)(void *)found.data;
    size_t count = found.size / sizeof(const struct item *);
    // The list's order differs between replicas, and the tombstones' sequence numbers must not.
    qsort((void *)items, count, sizeof(const struct item *), compare_sequences);
    for (size_t i = 0; i < count; i++) {
        if (is_reader(items[i], &(struct slice){}, &(struct slice){})) {
            // Stamp the tombstone just above the deleted item, so that it does not override a
            // reader that was recorded later, for a re-created topic or consumer group.
            item_store(machine, items[i]->node.key, items[i]->stamp + 1, false, (struct slice){});
        }
    }
    buf_close(&found);
}

void reader_forget(struct machine *machine, struct slice group, struct slice topic)
{
    const struct item *item = reader_of(machine, group, topic);
    if (item != NULL) {
        item_store(machine, item->node.key, item->stamp + 1, false, (struct slice){});
    }
}

void reader_follow(struct machine *machine, struct slice pair, uint64_t stamp)
{
    struct slice group;
    struct slice topic;
    if (!split(pair, &group, &topic)) {
        return;
    }
    // The stamp stays close to the old one, since it decides where the group starts in broker
    // groups that got the topic later.
    reader_confirm(machine, pair, stamp, CHOICE_ALL);
    if (reader_of(machine, group, topic) != NULL) {
        subscription_begin(machine, group, topic);
    } else if (offset_row_find(machine, group, topic) == NULL) {
        subscription_delete(machine, subscription_find(machine, group, topic));
    }
}

/* Scans the reader items before the offsets, so that a reader that gets local offsets during the
 * scan is not missed. While among the items, the cursor holds ITEM_READER and a sequence number. */
enum status readers_scan(const struct machine *machine, struct buf *cursor, size_t budget,
                         offset_row_visit *visit, void *context)
{
    int64_t after = 0;
    if (cursor->size > 0 && (cursor->data[0] != ITEM_READER ||
                             !decimal_parse(slice_from(buf_slice(cursor), 1), &after))) {
        return offsets_scan(machine, cursor, budget, visit, context);
    }
    buf_clear(cursor);
    const struct item *item;
    for (size_t spent = 0;
         (item = machine_item_next(machine, ITEMS_SHARED, (uint64_t)after)) != NULL;
         spent += ITEM_COST) {
        struct slice group;
        struct slice topic;
        if (spent >= budget) {
            buf_printf(cursor, "%c%" PRId64, ITEM_READER, after);
            return STATUS_PENDING;
        }
        after = (int64_t)item->sequence;
        if (reads_only_elsewhere(machine, item, &group, &topic)) {
            spent += visit(context, NULL, group, topic);
        }
    }
    return offsets_scan(machine, cursor, budget, visit, context);
}

static void visit_row(const struct machine *machine, const struct offset_row *row,
                      reader_visit *visit, void *context)
{
    const struct topic *topic = topic_find(machine, row->topic);
    if (topic != NULL) {
        visit(context, row->group, topic);
    }
}

static void visit_item(const struct machine *machine, const struct item *item, reader_visit *visit,
                       void *context)
{
    struct slice group;
    struct slice topic;
    if (reads_only_elsewhere(machine, item, &group, &topic)) {
        visit(context, group, topic_find(machine, topic));
    }
}

void machine_topics_of_group(const struct machine *machine, struct slice group, reader_visit *visit,
                             void *context)
{
    const struct list *rows = name_lists_find(&machine->offsets_by_group, group);
    const struct list *items = name_lists_find(&machine->items.readers_by_group, group);
    for (const struct list *at = rows; rows != NULL && (at = at->next) != rows;) {
        visit_row(machine, CONTAINER_OF(at, struct offset_row, same_group), visit, context);
    }
    for (const struct list *at = items; items != NULL && (at = at->next) != items;) {
        visit_item(machine, CONTAINER_OF(at, struct item, same_group), visit, context);
    }
}

void machine_groups_of_topic(const struct machine *machine, struct slice topic, reader_visit *visit,
                             void *context)
{
    const struct list *rows = name_lists_find(&machine->offsets_by_topic, topic);
    const struct list *items = name_lists_find(&machine->items.readers_by_topic, topic);
    for (const struct list *at = rows; rows != NULL && (at = at->next) != rows;) {
        visit_row(machine, CONTAINER_OF(at, struct offset_row, same_topic), visit, context);
    }
    for (const struct list *at = items; items != NULL && (at = at->next) != items;) {
        visit_item(machine, CONTAINER_OF(at, struct item, same_topic), visit, context);
    }
}

uint64_t machine_reader_since_ms(const struct machine *machine, struct slice group,
                                 const struct topic *topic)
{
    const struct item *reader = reader_of(machine, group, name_slice(&topic->name));
    return reader != NULL ? reader->stamp : UINT64_MAX;
}

uint64_t machine_reader_chosen_ms(const struct machine *machine, struct slice group,
                                  const struct topic *topic)
{
    const struct item *reader = reader_of(machine, group, name_slice(&topic->name));
    int64_t time_ms;
    return reader != NULL && decimal_parse(reader->value, &time_ms) && time_ms > CHOICE_ALL
               ? u64_min((uint64_t)time_ms, reader->stamp)
               : CHOICE_ALL;
}

bool machine_reader_precedes(const struct machine *machine, struct slice group,
                             const struct topic *topic)
{
    const struct item_key life = life_key(ITEM_TOPIC, name_slice(&topic->name));
    const struct item *birth = machine_item_find(machine, item_key_slice(&life));
    // If both the reader and the topic predate feature level 4, their order is unknown. The reader
    // then counts as the earlier one, because skipping the topic's messages would lose them.
    return birth != NULL && machine_reader_since_ms(machine, group, topic) <
                                (birth->stamp == STAMP_WEAK ? STAMP_OLD_MAX : birth->stamp);
}
