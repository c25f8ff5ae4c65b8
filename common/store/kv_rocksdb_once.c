/* Keeps RocksDB from ever rewriting write-once rows. Keys only rise, so the table of a flush
 * overlaps no other, and RocksDB moves it to level 1 without reading it. Level 1 has no size limit,
 * and the table stays there until it is deleted.
 *
 * Two things would still make RocksDB rewrite tables:
 *   - A range deletion overlaps every table. So none is written, and files are deleted instead.
 *   - When a snapshot is released, tables with nothing below them are compacted to clear their
 *     sequence numbers. So level 2 holds the span: a table of two keys that enclose all others. */
#include "common/store/kv_rocksdb_once.h"

#include "common/store/kv_rocksdb_manifest.h"

#include <stdlib.h>
#include <unistd.h>

#define FAMILY_NAME "once"

/* Options as text, since the C API has no setter for ttl and periodic_compaction_seconds, whose
 * defaults rewrite tables after 30 days. The level 0 triggers are high because tables wait there
 * while another store uses the compaction thread, which should not stall writes. */
#define FAMILY_OPTIONS                                                                             \
    "ttl=0;periodic_compaction_seconds=0;num_levels=3;level_compaction_dynamic_level_bytes=false;" \
    "max_bytes_for_level_base=1125899906842624;level0_file_num_compaction_trigger=1;"              \
    "level0_slowdown_writes_trigger=1000;level0_stop_writes_trigger=2000"

static const char span_keys[2] = {(char)(KV_ONCE_PREFIX - 1), (char)(KV_ONCE_PREFIX + 1)};

void once_init(struct once_family *once, rocksdb_options_t *base, size_t write_buffer_size)
{
    char *failure = NULL;
    once->options = rocksdb_options_create();
    rocksdb_get_options_from_string(base, FAMILY_OPTIONS, once->options, &failure);
    ASSERT(failure == NULL);
    rocksdb_options_set_compression_per_level(once->options, NULL, 0);
    rocksdb_options_set_compression(once->options, rocksdb_no_compression);
    // Make the write buffer so large that once_written() flushes before it fills. A full buffer
    // would flush the other column family too.
    rocksdb_options_set_write_buffer_size(once->options, 2 * write_buffer_size);
    once->table_size = write_buffer_size / 4 * 3;
}

void once_close(struct once_family *once)
{
    if (once->handle != NULL) {
        rocksdb_column_family_handle_destroy(once->handle);
    }
    if (once->db != NULL) {
        rocksdb_close(once->db);
    }
    rocksdb_options_destroy(once->options);
    buf_close(&once->retired);
}

/* Whether the store has the write-once column family. Errors are ignored: opening the store then
 * fails too, and gives the reason. */
static bool family_exists(const rocksdb_options_t *base, const char *path)
{
    char *failure = NULL;
    size_t count = 0;
    char **names = rocksdb_list_column_families(base, path, &count, &failure);
    rocksdb_list_column_families_destroy(names, count);
    free(failure);
    return count > 1;
}

static bool has_span(const struct once_family *once)
{
    char *files = rocksdb_property_value_cf(once->db, once->handle, "rocksdb.num-files-at-level2");
    ASSERT(files != NULL);
    bool has = strcmp(files, "0") != 0;
    free(files);
    return has;
}

rocksdb_t *once_open(struct once_family *once, const rocksdb_options_t *base, const char *path,
                     bool read_only, char **failure)
{
    if (manifest_has_recycled_record(path)) {
        *failure = mem_copy_text(slice_text("Corruption: bad record type in the manifest"));
        return NULL;
    }
    const char *names[] = {"default", FAMILY_NAME};
    const rocksdb_options_t *options[] = {base, once->options};
    rocksdb_column_family_handle_t *handles[] = {NULL, NULL};
    int count = family_exists(base, path) ? 2 : 1;
    once->db = read_only ? rocksdb_open_for_read_only_column_families(base, path, count, names,
                                                                      options, handles, 0, failure)
                         : rocksdb_open_column_families(base, path, count, names, options, handles,
                                                        failure);
    if (once->db != NULL) {
        rocksdb_column_family_handle_destroy(handles[0]);
        once->handle = handles[1];
        once->ready = once->handle != NULL && has_span(once);
    }
    return once->db;
}

static void span_write(const struct once_family *once, const char *file, char **failure)
{
    rocksdb_envoptions_t *env = rocksdb_envoptions_create();
    rocksdb_sstfilewriter_t *writer = rocksdb_sstfilewriter_create(env, once->options);
    rocksdb_sstfilewriter_open(writer, file, failure);
    for (size_t i = 0; i < sizeof span_keys && *failure == NULL; i++) {
        rocksdb_sstfilewriter_put(writer, &span_keys[i], 1, "", 0, failure);
    }
    if (*failure == NULL) {
        rocksdb_sstfilewriter_finish(writer, failure);
    }
    rocksdb_sstfilewriter_destroy(writer);
    rocksdb_envoptions_destroy(env);
}

/* Ingests the span table. The column family is still empty, so RocksDB puts the table in the last
 * level. */
static void span_add(const struct once_family *once, const char *path, char **failure)
{
    struct buf name = {};
    buf_printf(&name, "%s/SPAN", path);
    const char *file = buf_text(&name);
    span_write(once, file, failure);
    if (*failure == NULL) {
        rocksdb_ingestexternalfileoptions_t *options = rocksdb_ingestexternalfileoptions_create();
        rocksdb_ingest_external_file_cf(once->db, once->handle, &file, 1, options, failure);
        rocksdb_ingestexternalfileoptions_destroy(options);
    }
    unlink(file);
    buf_close(&name);
}

void once_prepare(struct once_family *once, const char *path, char **failure)
{
    if (once->handle == NULL) {
        rocksdb_column_family_handle_t *handle =
            rocksdb_create_column_family(once->db, once->options, FAMILY_NAME, failure);
        if (*failure != NULL) {
            if (handle != NULL) {
                rocksdb_column_family_handle_destroy(handle);
            }
            return;
        }
        once->handle = handle;
    }
    if (!has_span(once)) {
        span_add(once, path, failure);
    }
    once->ready = *failure == NULL;
}

void once_written(struct once_family *once, const struct kv_batch *batch, bool may_flush)
{
    size_t at = 0;
    struct kv_change change;
    while (kv_batch_next(batch, &at, &change)) {
        if (!is_once_key(change.key)) {
            continue;
        }
        if (change.type == KV_PUT) {
            once->unflushed_size += change.key.size + change.value.size;
        } else {
            buf_clear(&once->retired);
            buf_put_slice(&once->retired, change.value);
        }
    }
    if (may_flush && once->unflushed_size >= once->table_size) {
        char *failure = NULL;
        rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();
        rocksdb_flushoptions_set_wait(options, 0);
        once_flush(once, options, &failure);
        rocksdb_flushoptions_destroy(options);
        free(failure); // The batch is already applied; the next write or flush reports the failure.
    }
}

void once_flush(struct once_family *once, const rocksdb_flushoptions_t *options, char **failure)
{
    if (once->handle != NULL) {
        rocksdb_flush_cf(once->db, options, once->handle, failure);
        once->unflushed_size = *failure == NULL ? 0 : once->unflushed_size;
    }
}

/* A snapshot does not keep deleted files readable, so nothing is deleted while an iterator has only
 * its snapshot. Tables that are still in level 0 are skipped, which is why every flush tries
 * again. */
void once_reclaim(struct once_family *once, char **failure)
{
    static const char first = (char)KV_ONCE_PREFIX;
    if (once->handle != NULL && once->retired.size > 0 && once->starting == 0) {
        // RocksDB includes the end key in this range. That is safe, because kv_batch_retire()
        // allows no row with that key.
        rocksdb_delete_file_in_range_cf(once->db, once->handle, &first, 1,
                                        (const char *)once->retired.data, once->retired.size,
                                        failure);
    }
}
