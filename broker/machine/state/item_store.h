/* Writing items (items.h) during apply. */
#ifndef BROKER_MACHINE_STATE_ITEM_STORE_H
#define BROKER_MACHINE_STATE_ITEM_STORE_H

#include "broker/machine/items/items.h"
#include "broker/machine/state/keys.h"

enum { ITEM_ROW_HEAD_SIZE = 17 };

struct key item_row_key(struct slice key);
/* True for the item of a topic, consumer group or user, whose value lives in one of the machine's
 * own tables. */
bool item_is_maintained(struct slice key);
/* True if the topic, consumer group or user with this item key exists. */
bool item_subject_exists(const struct machine *machine, struct slice key);

/* item_store() and item_drop() invalidate every pointer to an item. `key` may point into the item
 * that is replaced, but `value` must not. */
void item_store(struct machine *machine, struct slice key, uint64_t stamp, bool present,
                struct slice value);
void item_drop(struct machine *machine, struct item *item);

uint64_t item_stamp_now(const struct machine *machine);
/* Returns a stamp that is at least `at_least` and later than the item's, whichever clock gave that.
 * `item` may be NULL. */
uint64_t item_stamp_after(const struct item *item, uint64_t at_least);

/* Calls `visit` with each of a table's keys, in sorted order. The table's own order depends on
 * whether it was loaded or built, so it differs between replicas. */
void items_visit_sorted(struct machine *machine, const struct map *table, enum item_kind kind,
                        void (*visit)(struct machine *machine, enum item_kind kind,
                                      struct slice name));

#endif
