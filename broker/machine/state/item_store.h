/* Writing items (items.h) during apply. */
#ifndef BROKER_MACHINE_STATE_ITEM_STORE_H
#define BROKER_MACHINE_STATE_ITEM_STORE_H

#include "broker/machine/items/items.h"
#include "broker/machine/state/keys.h"

enum { ITEM_ROW_HEAD_SIZE = 17 };

struct key item_row_key(struct slice key);
/* Is its value in one of the machine's tables? */
bool item_is_maintained(struct slice key);
/* Does that table have it? */
bool item_subject_exists(const struct machine *machine, struct slice key);

/* Both end the life of every pointer to an item. The key may be the item's own; the value not. */
void item_store(struct machine *machine, struct slice key, uint64_t stamp, bool present,
                struct slice value);
void item_drop(struct machine *machine, struct item *item);

uint64_t item_stamp_now(const struct machine *machine);
/* Later than the item's, whatever clock gave that. The item may be NULL. */
uint64_t item_stamp_after(const struct item *item, uint64_t at_least);

/* Calls `visit` with a table's keys, sorted: one that was loaded is in another order than one that
 * was built. */
void items_visit_sorted(struct machine *machine, const struct map *table, enum item_kind kind,
                        void (*visit)(struct machine *machine, enum item_kind kind,
                                      struct slice name));

#endif
