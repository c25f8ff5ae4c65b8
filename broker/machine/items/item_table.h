/* The table of items (items.h) in memory: by key, and within each class by sequence number. It owns
 * its items and knows nothing of the store. Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_ITEM_TABLE_H
#define BROKER_MACHINE_ITEMS_ITEM_TABLE_H

#include "broker/machine/items/items.h"

struct item_slot {
    uint64_t sequence;
    struct item *item; /* NULL if the item has since been changed or removed. */
};

struct item_order {
    struct item_slot *slots; /* In ascending sequence order, once item_table_sort() has run. */
    size_t count;
    size_t capacity;
    size_t tombstones;
    /* The search for the oldest tombstone starts after this sequence number: none is at or below
     * it. */
    uint64_t buried;
};

/* A zeroed table whose `dirty` list is initialized is valid and empty. */
struct item_table {
    struct map items;
    struct map readers_by_topic; /* The ITEM_READERs that are present (name_lists.h). */
    struct map readers_by_group;
    struct item_order orders[ITEM_CLASSES];
    size_t size;       /* The total size of all keys and values, in bytes. */
    uint64_t sequence; /* The last sequence number assigned to an item. */
    struct list dirty; /* Items that the next checkpoint writes. */
    uint64_t version;  /* Counts the additions and removals since the start. */
};

void item_table_close(struct item_table *table);
/* Adds an item, copying the key and the value. The key must be valid and not in the table yet. */
struct item *item_table_add(struct item_table *table, struct slice key, uint64_t sequence,
                            bool present, struct slice value);
void item_table_remove(struct item_table *table, struct item *item);
/* Restores the order by sequence number. Call after adding items in any other order. */
void item_table_sort(struct item_table *table);
struct item *item_table_next(const struct item_table *table, enum item_class class, uint64_t after);
/* Returns the tombstone with the lowest sequence number. The class must have a tombstone. */
struct item *item_table_oldest_tombstone(struct item_table *table, enum item_class class);

#endif
