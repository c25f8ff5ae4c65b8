#include "broker/machine/items/item_table.h"
#include "broker/machine/items/name_lists.h"

#include <stdlib.h>

void item_table_close(struct item_table *table)
{
    MAP_FOREACH(node, &table->items)
    {
        map_remove(&table->items, node);
        free(CONTAINER_OF(node, struct item, node));
    }
    map_close(&table->items);
    name_lists_close(&table->readers_by_topic);
    name_lists_close(&table->readers_by_group);
    for (size_t i = 0; i < ITEM_CLASSES; i++) {
        free(table->orders[i].slots);
    }
}

static void make_room(struct item_order *order)
{
    if (order->count < order->capacity) {
        return;
    }
    size_t kept = 0;
    for (size_t i = 0; i < order->count; i++) {
        if (order->slots[i].item != NULL) {
            order->slots[kept++] = order->slots[i];
        }
    }
    order->count = kept;
    order->capacity = 2 * kept + 16;
    order->slots = mem_realloc(order->slots, order->capacity * sizeof *order->slots);
}

struct item *item_table_add(struct item_table *table, struct slice key, uint64_t sequence,
                            bool present, struct slice value)
{
    enum item_class class = item_class_of(key);
    ASSERT(class < ITEM_CLASSES && (present || value.size == 0));
    struct item_order *order = &table->orders[class];
    struct item *item = mem_zalloc(sizeof *item + key.size + value.size);
    memcpy(item->bytes, key.data, key.size);
    if (value.size > 0) {
        memcpy(item->bytes + key.size, value.data, value.size);
    }
    item->sequence = sequence;
    table->version++;
    item->present = present;
    item->value = slice_of(item->bytes + key.size, value.size);
    map_put(&table->items, &item->node, slice_of(item->bytes, key.size));
    const uint8_t *group_end = key.data[0] == ITEM_READER ? memchr(key.data, 0, key.size) : NULL;
    if (present && group_end != NULL) {
        size_t end = (size_t)(group_end - key.data);
        name_lists_add(&table->readers_by_topic, slice_from(key, end + 1), &item->same_topic);
        name_lists_add(&table->readers_by_group, slice_of(key.data + 1, end - 1),
                       &item->same_group);
    }
    make_room(order);
    order->slots[order->count++] = (struct item_slot){sequence, item};
    order->tombstones += !present;
    table->size += key.size + value.size;
    return item;
}

/* Returns the index of the first slot whose sequence number is above `after`. */
static size_t slot_after(const struct item_order *order, uint64_t after)
{
    size_t low = 0;
    size_t high = order->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (order->slots[middle].sequence <= after) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void item_table_remove(struct item_table *table, struct item *item)
{
    table->version++;
    struct item_order *order = &table->orders[item_class_of(item->node.key)];
    struct item_slot *slot = &order->slots[slot_after(order, item->sequence - 1)];
    ASSERT(slot->item == item);
    slot->item = NULL;
    order->tombstones -= !item->present;
    table->size -= item->node.key.size + item->value.size;
    map_remove(&table->items, &item->node);
    list_remove(&item->dirty);
    name_lists_remove(&table->readers_by_topic, &item->same_topic);
    name_lists_remove(&table->readers_by_group, &item->same_group);
    free(item);
}

static int compare_slots(const void *a, const void *b)
{
    uint64_t left = ((const struct item_slot *)a)->sequence;
    uint64_t right = ((const struct item_slot *)b)->sequence;
    return (left > right) - (left < right);
}

void item_table_sort(struct item_table *table)
{
    for (size_t i = 0; i < ITEM_CLASSES; i++) {
        struct item_order *order = &table->orders[i];
        if (order->count > 0) {
            qsort(order->slots, order->count, sizeof *order->slots, compare_slots);
        }
    }
}

struct item *item_table_next(const struct item_table *table, enum item_class class, uint64_t after)
{
    const struct item_order *order = &table->orders[class];
    for (size_t i = slot_after(order, after); i < order->count; i++) {
        if (order->slots[i].item != NULL) {
            return order->slots[i].item;
        }
    }
    return NULL;
}

struct item *item_table_oldest_tombstone(struct item_table *table, enum item_class class)
{
    struct item_order *order = &table->orders[class];
    ASSERT(order->tombstones > 0);
    size_t at = slot_after(order, order->buried);
    while (order->slots[at].item == NULL || order->slots[at].item->present) {
        at++;
    }
    order->buried = order->slots[at].sequence - 1;
    return order->slots[at].item;
}
