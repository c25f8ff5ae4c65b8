/* The RocksDB column family of write-once rows (kv_once.h). Private to common/store. For the thread
 * that writes, except where noted. A `failure` is RocksDB's error text, which the caller frees. */
#ifndef COMMON_STORE_KV_ROCKSDB_ONCE_H
#define COMMON_STORE_KV_ROCKSDB_ONCE_H

#include "common/store/kv_internal.h"
#include "common/store/kv_once.h"

#include <rocksdb/c.h>

struct once_family {
    rocksdb_t *db;
    rocksdb_options_t *options;
    /* NULL until the store has its first write-once row. Any thread may read this. */
    rocksdb_column_family_handle_t *_Atomic handle;
    bool ready; /* The column family exists, and so does its span table (kv_rocksdb_once.c). */
    /* The bytes of unflushed rows at which a flush to a new table file begins. */
    size_t table_size;
    size_t unflushed_size; /* Bytes of rows written since the last flush. */
    struct buf retired;    /* Rows below this key may be deleted; empty: none. */
    /* The number of iterators that will read write-once rows but have not pinned their files yet.
     * Any thread may change it. */
    atomic_uint starting;
};

static inline bool is_once_key(struct slice key)
{
    return key.size > 0 && key.data[0] == KV_ONCE_PREFIX;
}

/* `base` is the store's RocksDB options, whose write buffers have write_buffer_size bytes each. */
void once_init(struct once_family *once, rocksdb_options_t *base, size_t write_buffer_size);
/* Closes the column family, and the database too if it was opened. */
void once_close(struct once_family *once);

/* Opens the database at `path`, with this family if it has one. Returns once->db, or NULL. */
rocksdb_t *once_open(struct once_family *once, const rocksdb_options_t *base, const char *path,
                     bool read_only, char **failure);

/* Creates the column family and its span table if they are missing, which writes a few small files.
 * May be called again after a failure or a crash. */
void once_prepare(struct once_family *once, const char *path, char **failure);

/* Call after a batch was written. Starts a flush of the write-once rows if enough have gathered. */
void once_written(struct once_family *once, const struct kv_batch *batch, bool may_flush);

/* Makes the write-once rows durable. Call it before flushing the ordinary rows that refer to
 * them. */
void once_flush(struct once_family *once, const rocksdb_flushoptions_t *options, char **failure);

/* Deletes the files of retired rows. Call it only when everything that was written is durable. */
void once_reclaim(struct once_family *once, char **failure);

#endif
