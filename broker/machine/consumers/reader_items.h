/* Readers (readers.h) inside the machine. Nothing here has an effect below feature level 4. */
#ifndef BROKER_MACHINE_CONSUMERS_READER_ITEMS_H
#define BROKER_MACHINE_CONSUMERS_READER_ITEMS_H

#include "broker/machine/machine_internal.h"

/* The feature level has reached 4. */
void readers_begin(struct machine *machine);
/* Lists the reader if it has offsets here. `pair` is a consumer group, a NUL and a topic.
 * `since` is the stamp from which it is known to have read. */
void reader_confirm(struct machine *machine, struct slice pair, uint64_t since);
/* Is the consumer group listed for any topic? */
bool readers_include(const struct machine *machine, struct slice name);
/* The topic, or the offsets of the consumer group, were deleted here. Broker groups that still have
 * offsets list their readers again. */
void readers_forget(struct machine *machine, enum item_kind kind, struct slice name);

/* As offsets_scan(), and with a NULL row for each reader that has no offsets here. */
WARN_UNUSED enum status readers_scan(const struct machine *machine, struct buf *cursor,
                                     size_t budget, offset_row_visit *visit, void *context);

#endif
