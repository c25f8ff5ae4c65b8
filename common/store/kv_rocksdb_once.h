/* The column family of write-once rows (kv_once.h). Private to common/store. For the thread that
 * writes, except where noted. A `failure` is RocksDB's text, which the caller frees. */
#ifndef COMMON_STORE_KV_ROCKSDB_ONCE_H
#define COMMON_STORE_KV_ROCKSDB_ONCE_H

#include "common/store/kv_internal.h"
#include "common/store/kv_once.h"

#include <rocksdb/c.h>

struct once_family {
    rocksdb_t *db;
    rocksdb_options_t *options;
    /* NULL until the first such row. Any thread reads it. */
    rocksdb_column_family_handle_t *_Atomic handle;
    bool ready;            /* It exists, and so does its span. */
    size_t table_size;     /* Bytes that are worth a file. */
    size_t unflushed_size; /* Bytes. */
    struct buf retired;    /* Rows below this key may go; empty: none. */
    /* Iterators over such rows that do not hold their files yet. Any thread changes it. */
    atomic_uint starting;
};

static inline bool is_once_key(struct slice key)
{
    return key.size > 0 && key.data[0] == KV_ONCE_PREFIX;
}

/* `base`: the options of the store, whose write buffers have write_buffer_size bytes each. */
void once_init(struct once_family *once, rocksdb_options_t *base, size_t write_buffer_size);
/* Closes the database too, if it was opened. */
void once_close(struct once_family *once);

/* Opens the database at `path`, with this family if it has one. Returns once->db, or NULL. */
rocksdb_t *once_open(struct once_family *once, const rocksdb_options_t *base, const char *path,
                     bool read_only, char **failure);

/* Makes it ready; can be called again after a failure or a crash. Writes a few small files. */
void once_prepare(struct once_family *once, const char *path, char **failure);

/* After a batch was written. Starts a flush of this family if enough rows have gathered. */
void once_written(struct once_family *once, const struct kv_batch *batch, bool may_flush);

/* Makes its rows durable. Comes before a flush of the rows that refer to them. */
void once_flush(struct once_family *once, const rocksdb_flushoptions_t *options, char **failure);

/* Deletes the files of retired rows. Only when everything that was written is durable. */
void once_reclaim(struct once_family *once, char **failure);

#endif
