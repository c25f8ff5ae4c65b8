/* The table of items (items.h) in memory: by key, and within each class by sequence number. It owns
 * its items and knows nothing of the store. Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_ITEM_TABLE_H
#define BROKER_MACHINE_ITEMS_ITEM_TABLE_H

#include "broker/machine/items/items.h"

struct item_slot {
    uint64_t sequence;
    struct item *item; /* NULL: it has changed or gone since. */
};

struct item_order {
    struct item_slot *slots; /* Ascending, once item_table_sort() has run. */
    size_t count;
    size_t capacity;
    size_t tombstones;
    uint64_t buried; /* No tombstone has this sequence number or a lower one. */
};

/* Zeroed and with `dirty` initialized, it is empty and valid. */
struct item_table {
    struct map items;
    struct item_order orders[ITEM_CLASSES];
    size_t size;       /* Bytes of keys and values. */
    uint64_t sequence; /* The last one that was given. */
    struct list dirty; /* Items that the next checkpoint writes. */
};

void item_table_close(struct item_table *table);
/* Copies. The key is valid and not in the table. */
struct item *item_table_add(struct item_table *table, struct slice key, uint64_t sequence,
                            bool present, struct slice value);
void item_table_remove(struct item_table *table, struct item *item);
/* Call after adding items in another order than that of their sequence numbers. */
void item_table_sort(struct item_table *table);
struct item *item_table_next(const struct item_table *table, enum item_class class, uint64_t after);
/* The class must have one. */
struct item *item_table_oldest_tombstone(struct item_table *table, enum item_class class);

#endif
