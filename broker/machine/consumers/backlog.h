/* How far consumer groups lag, computed in steps of bounded work. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_BACKLOG_H
#define BROKER_MACHINE_CONSUMERS_BACKLOG_H

#include "broker/machine/machine.h"

/* `messages` are retained and not yet consumed. Unacknowledged pops count as not consumed. */
typedef void backlog_visit(void *context, struct slice group, struct slice topic,
                           uint64_t messages);

/* Visit pairs of group and topic that have offsets anywhere, until about `budget` queues were
 * examined. An empty cursor begins a scan; entries may be applied between steps.
 *   STATUS_OK       the scan is complete and the cursor is empty
 *   STATUS_PENDING  call again with the same cursor
 *   STATUS_STALE    the next pair was deleted; discard the results, the cursor is empty */
WARN_UNUSED enum status machine_backlog_scan(const struct machine *machine, struct buf *cursor,
                                             size_t budget, backlog_visit *visit, void *context);

typedef void offset_visit(void *context, struct slice group, struct slice topic, int32_t queue_id,
                          int64_t offset);

/* Visit the offsets of one pair of group and topic, and add the queues that were examined to
 * *queues. Cursor and results are as above; a cursor is a letter, a group, a NUL and a topic. */
WARN_UNUSED enum status machine_offsets_next(const struct machine *machine, struct buf *cursor,
                                             size_t *queues, offset_visit *visit, void *context);

#endif
