/* Write-once rows: those whose key begins with KV_ONCE_PREFIX. On disk they are never compacted.
 *
 * They are put, read, walked and verified like other rows, and sort after them. In return:
 *   - the keys of a batch are above those of earlier batches, unless it is the same batch again;
 *   - they are neither appended to nor deleted, except from the front with kv_batch_retire();
 *   - a crash may leave rows of batches that are otherwise lost, so only a row that an ordinary
 *     row refers to counts. The reverse does not happen.
 * Releases before feature level 3 cannot open a store that has had such a row. */
#ifndef COMMON_STORE_KV_ONCE_H
#define COMMON_STORE_KV_ONCE_H

#include "common/store/kv.h"

enum { KV_ONCE_PREFIX = 0xFE };

/* Write-once rows below `end`, which is no row's key, are no longer needed. Their space is freed a
 * file at a time, by a later kv_flush(), and until then they may still be read. A store that is
 * opened again has forgotten the call. */
void kv_batch_retire(struct kv_batch *batch, struct slice end);

#endif
