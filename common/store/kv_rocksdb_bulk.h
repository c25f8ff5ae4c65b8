/* Keeps bulk rows (kv_set_bulk_prefix()) in RocksDB's blob files, which compactions do not rewrite.
 * Private to common/store; the thread that writes the store. */
#ifndef COMMON_STORE_KV_ROCKSDB_BULK_H
#define COMMON_STORE_KV_ROCKSDB_BULK_H

#include "common/store/kv_internal.h"

#include <rocksdb/c.h>

/* Valid when zeroed. */
struct bulk_rows {
    bool separating; /* Flushes write large values to blob files. */
    bool written;    /* A bulk row was put since the last flush. */
    /* By how many levels the latest deletion of bulk rows has been pushed down. A store that has
     * just been opened may have an unfinished one. */
    unsigned pushes;
    unsigned flushes_to_wait; /* Before the next push. */
};

void bulk_set_options(rocksdb_options_t *options);

/* Call with each batch that is to be written. `prefix` may be 0. */
void bulk_note(struct bulk_rows *bulk, uint8_t prefix, const struct kv_batch *batch);
/* Call between that and the write. Sets *failure to RocksDB's error. */
void bulk_before_write(struct bulk_rows *bulk, rocksdb_t *db, char **failure);
/* Call after each successful flush. Sets *failure likewise. */
void bulk_after_flush(struct bulk_rows *bulk, rocksdb_t *db, uint8_t prefix, char **failure);

#endif
