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

void bulk_before_write(struct bulk_rows *bulk, rocksdb_t *db, uint8_t prefix,
                       const struct kv_batch *batch, char **failure)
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
            bulk->pushes_left = LEVELS;
        }
    }
    if (bulk->written) {
        separate(bulk, db, true, failure);
    }
}

void bulk_after_flush(struct bulk_rows *bulk, rocksdb_t *db, uint8_t prefix, char **failure)
{
    separate(bulk, db, bulk->written, failure);
    bulk->written = false;
    // A deletion frees a value only when it reaches that row's level. The tables hold just small
    // references, so they may never grow enough for RocksDB to compact them by itself.
    if (*failure == NULL && bulk->pushes_left > 0 && ++bulk->flushes % FLUSHES_PER_PUSH == 0) {
        const char bounds[] = {(char)prefix, (char)(prefix + 1)};
        bulk->pushes_left--;
        rocksdb_suggest_compact_range(db, &bounds[0], 1, &bounds[1], 1, failure);
    }
}
