/* RocksDB deletes a blob file once all its values are dead. Its garbage collection would rewrite
 * the oldest files at every compaction, so that stays off. Files are small instead, and only stores
 * that are being given bulk rows write any, so that values of different lifetimes seldom mix. */
#include "common/store/kv_rocksdb_bulk.h"

enum {
    BLOB_FILE_SIZE = 4 * 1024 * 1024,
    LEVELS = 7,
    /* As often as level 0 is compacted anyway. */
    FLUSHES_PER_PUSH = 8,
};

void bulk_set_options(rocksdb_options_t *options)
{
    rocksdb_options_set_min_blob_size(options, KV_BULK_SIZE_MIN);
    rocksdb_options_set_blob_file_size(options, BLOB_FILE_SIZE);
    rocksdb_options_set_blob_compression_type(options, rocksdb_lz4_compression);
}

static void separate(struct bulk_rows *bulk, rocksdb_t *db, bool wanted, char **failure)
{
    const char *const name = "enable_blob_files";
    const char *const value = wanted ? "true" : "false";
    if (bulk->separating != wanted) {
        rocksdb_set_options(db, 1, &name, &value, failure);
        bulk->separating = *failure == NULL ? wanted : bulk->separating;
    }
}

void bulk_note(struct bulk_rows *bulk, uint8_t prefix, const struct kv_batch *batch)
{
    size_t at = 0;
    struct kv_change change;
    while (prefix != 0 && kv_batch_next(batch, &at, &change)) {
        if (change.key.size == 0 || change.key.data[0] != prefix) {
            continue;
        }
        if (change.type == KV_PUT) {
            bulk->written |= change.value.size >= KV_BULK_SIZE_MIN;
        } else {
            bulk->pushes = 0;
        }
    }
}

void bulk_before_write(struct bulk_rows *bulk, rocksdb_t *db, char **failure)
{
    if (bulk->written) {
        separate(bulk, db, true, failure);
    }
}

/* Whether the store's files hold bulk rows, deleted ones included. */
static bool has_rows(rocksdb_t *db, const char *from, const char *to, char **failure)
{
    const size_t key_size = 1;
    uint64_t blob_files = 0;
    uint64_t in_tables = 0;
    (void)rocksdb_property_int(db, "rocksdb.num-blob-files", &blob_files);
    rocksdb_approximate_sizes(db, 1, &from, &key_size, &to, &key_size, &in_tables, failure);
    return *failure == NULL && (blob_files > 0 || in_tables >= KV_BULK_SIZE_MIN);
}

/* A deletion frees a value only when it reaches that row's level. The tables hold just small
 * references, so they may never grow enough for RocksDB to compact them by itself. */
static void push_deletions_down(struct bulk_rows *bulk, rocksdb_t *db, uint8_t prefix,
                                char **failure)
{
    const char from = (char)prefix;
    const char to = (char)(prefix + 1);
    if (bulk->flushes_to_wait > 0) {
        bulk->flushes_to_wait--;
    } else if (bulk->pushes < LEVELS && has_rows(db, &from, &to, failure)) {
        bulk->pushes++;
        bulk->flushes_to_wait = FLUSHES_PER_PUSH - 1;
        rocksdb_suggest_compact_range(db, &from, 1, &to, 1, failure);
    }
}

void bulk_after_flush(struct bulk_rows *bulk, rocksdb_t *db, uint8_t prefix, char **failure)
{
    separate(bulk, db, bulk->written, failure);
    bulk->written = false;
    if (*failure == NULL && prefix != 0) {
        push_deletions_down(bulk, db, prefix, failure);
    }
}
