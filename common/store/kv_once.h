/* Write-once rows: those whose key begins with KV_ONCE_PREFIX. On disk they are never compacted.
 *
 * They are put, read, iterated and verified like other rows, and sort after them. These rules
 * apply:
 *   - The keys of a batch must be above those of earlier batches, unless it is the same batch
 *     again.
 *   - Rows are neither appended to nor deleted, except from the front with kv_batch_retire().
 *   - A crash may leave rows of batches that are otherwise lost, so only a row that an ordinary
 *     row refers to counts. An ordinary row never survives without the rows that it refers to.
 * Releases before feature level 3 cannot open a store that has had such a row. */
#ifndef COMMON_STORE_KV_ONCE_H
#define COMMON_STORE_KV_ONCE_H

#include "common/store/kv.h"

enum { KV_ONCE_PREFIX = 0xFE };

/* Declares that the write-once rows below `end`, which must not be a row's key, are no longer
 * needed. A later kv_flush() frees their space a file at a time, and until then they may still be
 * read. The declaration is lost when the store is reopened. */
void kv_batch_retire(struct kv_batch *batch, struct slice end);

#endif
