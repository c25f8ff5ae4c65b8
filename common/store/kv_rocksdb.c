/* The store on disk: RocksDB, no write-ahead log.
 *
 * Ordinary rows are one column family. Its memtables reach the disk in the order of the writes, and
 * a batch is never in two of them: after a crash the store is as it was after some batch.
 * Write-once rows are a second family, which is never behind: RocksDB's own flushes are atomic over
 * both, and ours take that family first. */
#include "common/base/process/descriptors.h"
#include "common/store/info_log_place.h"
#include "common/store/kv_internal.h"
#include "common/store/kv_rocksdb_append.h"
#include "common/store/kv_rocksdb_bulk.h"
#include "common/store/kv_rocksdb_once.h"
#include "common/store/kv_rocksdb_pace.h"

#include <rocksdb/c.h>

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    WRITE_BUFFER_SIZE = 16 * 1024 * 1024,
    WRITE_BUFFERS = 2,
    TABLE_SIZE = 16 * 1024 * 1024,
    /* Each flush leaves a table of some MiB, whose keys span all there are: merging some of them
     * writes all of the first level anew. So that is as large as what they bring. */
    FLUSHES_MERGED = 8,
    FIRST_LEVEL_SIZE = FLUSHES_MERGED * WRITE_BUFFER_SIZE,
    VERIFY_OPEN_FILES = 20,
    BLOCK_SIZE = 16 * 1024, /* Values are packed rows of some KiB. */
    LARGE_BATCH_SIZE = 256 * 1024,
    BACKGROUND_JOBS = 2,
    SYNC_EVERY = 2 * PACE_PIECE_SIZE,
    /* RocksDB aborts at the second write to its info log that finds the disk full. At this level
     * it writes only while it opens a store or a family. RocksDB 9 rejects any higher one. */
    INFO_LOG_LEVEL_HEADER = 5,
    OPEN_SPACE = 1024 * 1024, /* Must be free for that, a manifest and the options file. */
    INFO_LOG_SIZE = 256 * 1024,
    /* With less free space, a compaction or a log may take the rest during a flush. */
    AMPLE_SPACE = 8 * FIRST_LEVEL_SIZE,
    /* Callers retry once a second, and RocksDB tries to recover every five. */
    BASELESS_FAILURES_MAX = 30,
    FLUSH_POLL_US = 2000,
    FLUSH_POLLS_MAX = 4000,
};

struct rocks {
    struct kv kv;
    char *path;
    char *condemned; /* The path of a file of ours, which is there if the store is. */
    rocksdb_t *db;   /* Belongs to `once`. */
    struct once_family once;
    struct bulk_rows bulk;
    struct paced_store paced;
    size_t buffer_size; /* Of a memtable, which RocksDB flushes by itself when it is full. */
    uint64_t errors;    /* Of RocksDB's background jobs, when no flush was last outstanding. */
    unsigned baseless_failures; /* Writes in a row that it rejected for space that is there. */
    bool has_failed;            /* A write or a flush, since the store was opened. */
    rocksdb_env_t *env;
    rocksdb_options_t *options;
    rocksdb_block_based_table_options_t *table;
    rocksdb_cache_t *cache;
    rocksdb_readoptions_t *read;
    rocksdb_writeoptions_t *write;
    rocksdb_flushoptions_t *flush;
};

struct rocks_iterator {
    struct kv_iterator iterator;
    rocksdb_readoptions_t *read;
    rocksdb_t *db;
    const rocksdb_snapshot_t *snapshot;
    rocksdb_iterator_t *it;      /* Made at the first step, because that may read tables. */
    rocksdb_iterator_t *then;    /* Over write-once rows, while `it` is over the others. */
    struct once_family *pending; /* Until the first step, if the range has write-once keys. */
    struct buf from;
    struct buf to; /* The upper bound is borrowed by `read`. */
    bool started;
};

static const struct kv_kind rocks_kind;

/* The medium or the file system cannot give a file's bytes. A compaction's failed read surfaces at
 * the next write, so the text decides, not the call. */
static bool is_unreadable(const char *error)
{
    bool lost = strstr(error, "Input/output error") != NULL ||
                strstr(error, "Bad message") != NULL ||
                strstr(error, "Structure needs cleaning") != NULL;
    return lost && (strstr(error, "pread") != NULL || strstr(error, "reading") != NULL ||
                    strstr(error, "random read") != NULL || strstr(error, "stat a file") != NULL);
}

/* RocksDB tells by text only. Takes the text. */
static enum status status_of(char *error)
{
    enum status status = STATUS_OK;
    if (error != NULL) {
        bool locked = strstr(error, "LOCK") != NULL && strstr(error, "lock") != NULL;
        bool full = strstr(error, "No space left on device") != NULL ||
                    strstr(error, "Disk quota exceeded") != NULL;
        bool corrupt = strncmp(error, "Corruption", strlen("Corruption")) == 0 ||
                       strstr(error, "does not match") != NULL || is_unreadable(error) ||
                       strstr(error, ".blob: No such file") != NULL;
        status = locked    ? STATUS_LOCKED
                 : full    ? STATUS_DISK_FULL
                 : corrupt ? STATUS_CORRUPT
                           : STATUS_IO;
        free(error);
    }
    return status;
}

static void options_set(struct rocks *rocks, size_t cache_size)
{
    rocks->cache = rocksdb_cache_create_lru(cache_size);
    rocks->table = rocksdb_block_based_options_create();
    rocksdb_block_based_options_set_block_cache(rocks->table, rocks->cache);
    rocksdb_block_based_options_set_block_size(rocks->table, BLOCK_SIZE);
    // Index blocks count against the cache's bound instead of growing with the data.
    rocksdb_block_based_options_set_cache_index_and_filter_blocks(rocks->table, 1);
    rocksdb_block_based_options_set_pin_l0_filter_and_index_blocks_in_cache(rocks->table, 1);
    rocksdb_block_based_options_set_format_version(rocks->table, 5);

    // The default environment is one per process: its few threads serve all groups of a node.
    rocks->env = rocksdb_create_default_env();
    rocksdb_env_set_background_threads(rocks->env, 1);
    rocksdb_env_set_high_priority_background_threads(rocks->env, 1);

    rocksdb_options_t *options = rocks->options = rocksdb_options_create();
    // Nothing reads that file, and RocksDB 9 would fail without space for it.
    char *unknown = NULL;
    rocksdb_options_t *defaults = rocksdb_options_create();
    rocksdb_get_options_from_string(defaults, "fail_if_options_file_error=false", options,
                                    &unknown);
    rocksdb_options_destroy(defaults);
    free(unknown);
    rocksdb_options_set_env(options, rocks->env);
    rocksdb_options_set_block_based_table_factory(options, rocks->table);
    rocksdb_options_set_merge_operator(options, kv_rocksdb_append_operator());
    rocksdb_options_set_create_if_missing(options, 1);
    size_t buffer_size = 2 * cache_size < WRITE_BUFFER_SIZE ? 2 * cache_size : WRITE_BUFFER_SIZE;
    rocks->buffer_size = buffer_size;
    rocksdb_options_set_write_buffer_size(options, buffer_size);
    rocksdb_options_set_db_write_buffer_size(options, WRITE_BUFFERS * buffer_size);
    rocksdb_options_set_atomic_flush(options, 1);
    rocksdb_options_set_max_write_buffer_number(options, WRITE_BUFFERS);
    rocksdb_options_set_target_file_size_base(options, TABLE_SIZE);
    rocksdb_options_set_level0_file_num_compaction_trigger(options, FLUSHES_MERGED);
    rocksdb_options_set_max_bytes_for_level_base(options, FIRST_LEVEL_SIZE);
    rocksdb_options_set_max_open_files(options, (int)descriptor_budget().store_files);
    rocksdb_options_set_max_background_jobs(options, BACKGROUND_JOBS);
    // The first two levels are small and rewritten soon, so compressing them only costs time.
    int compression[] = {rocksdb_no_compression, rocksdb_no_compression, rocksdb_lz4_compression};
    rocksdb_options_set_compression_per_level(options, compression, 3);
    rocksdb_options_set_bytes_per_sync(options, SYNC_EVERY);
    rocksdb_options_set_info_log_level(options, INFO_LOG_LEVEL_HEADER);
    rocksdb_options_set_max_log_file_size(options, INFO_LOG_SIZE);
    rocksdb_options_set_keep_log_file_num(options, 1);
    rocksdb_options_set_stats_dump_period_sec(options, 0);
    rocksdb_options_set_stats_persist_period_sec(options, 0);
    bulk_set_options(options);
    once_init(&rocks->once, options, buffer_size);

    rocks->read = rocksdb_readoptions_create();
    rocks->write = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(rocks->write, 1);
    rocks->flush = rocksdb_flushoptions_create();
    rocksdb_flushoptions_set_wait(rocks->flush, 1);
}

static void rocks_set_cache_size(struct kv *kv, size_t size)
{
    rocksdb_cache_set_capacity(((struct rocks *)kv)->cache, size);
}

static void rocks_set_pacer(struct kv *kv, struct io_pacer *pacer)
{
    struct rocks *rocks = (struct rocks *)kv;
    pace_begin(&rocks->paced, rocks->path, pacer);
}

static void rocks_close(struct kv *kv)
{
    struct rocks *rocks = (struct rocks *)kv;
    once_close(&rocks->once);
    pace_end(&rocks->paced);
    rocksdb_flushoptions_destroy(rocks->flush);
    rocksdb_writeoptions_destroy(rocks->write);
    rocksdb_readoptions_destroy(rocks->read);
    rocksdb_options_destroy(rocks->options);
    rocksdb_env_destroy(rocks->env);
    rocksdb_block_based_options_destroy(rocks->table);
    rocksdb_cache_destroy(rocks->cache);
    free(rocks->path);
    free(rocks->condemned);
    free(rocks);
}

/* Is there a store, one of whose files names another one that is not there? */
static bool names_what_is_missing(const char *path, const char *failure)
{
    struct buf current = {};
    buf_printf(&current, "%s/CURRENT", path);
    bool there = access(buf_text(&current), F_OK) == 0;
    buf_close(&current);
    return there && strstr(failure, "No such file or directory") != NULL;
}

/* Would so many bytes fit? No call tells what every kind of quota has left, so this tries. Returns
 * an errno, or 0. */
static int try_space(const struct rocks *rocks, off_t size)
{
    struct buf path = {};
    buf_printf(&path, "%s/PROBE", rocks->path);
    int file = open(buf_text(&path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    int error = file < 0 || write(file, "", 1) != 1 ? errno : posix_fallocate(file, 0, size);
    if (error == 0 && fsync(file) != 0) {
        error = errno;
    }
    if (file >= 0) {
        close(file);
        unlink(buf_text(&path));
    }
    buf_close(&path);
    return error;
}

/* Any other error is left for RocksDB to find and describe. */
static bool lacks_space_to_open(const struct rocks *rocks)
{
    bool exists = mkdir(rocks->path, 0755) == 0 || errno == EEXIST;
    int error = exists ? try_space(rocks, OPEN_SPACE) : errno;
    return error == ENOSPC || error == EDQUOT;
}

enum status kv_open_rocksdb(const char *path, size_t cache_size, struct kv **out, char **error)
{
    struct rocks *rocks = mem_zalloc(sizeof *rocks);
    rocks->kv.kind = &rocks_kind;
    struct buf name = {};
    buf_printf(&name, "%s/CONDEMNED", path);
    buf_text(&name);
    rocks->condemned = (char *)buf_take(&name);
    rocks->path = mem_copy_text(slice_text(path));
    options_set(rocks, cache_size);
    if (access(rocks->condemned, F_OK) == 0) {
        *error = mem_copy_text(slice_text("it was found corrupt"));
        rocks_close(&rocks->kv);
        return STATUS_CORRUPT;
    }
    struct info_log_place place;
    bool full = lacks_space_to_open(rocks);
    bool placed = !full && info_log_place_open(&place, path);
    if (full || (!placed && (errno == ENOSPC || errno == EDQUOT))) {
        *error = mem_copy_text(slice_text("less than 1 MiB is free"));
        rocks_close(&rocks->kv);
        return STATUS_DISK_FULL;
    }
    char *failure = NULL;
    if (placed) {
        rocksdb_options_set_db_log_dir(rocks->options, place.path);
        rocksdb_options_set_max_log_file_size(rocks->options, place.max_file_size);
    }
    rocks->db = once_open(&rocks->once, rocks->options, path, false, &failure);
    if (placed) {
        info_log_place_close(&place);
    }
    if (failure == NULL) {
        *out = &rocks->kv;
        return STATUS_OK;
    }
    *error = mem_copy_text(slice_text(failure));
    bool misled = names_what_is_missing(path, failure);
    rocks_close(&rocks->kv);
    enum status status = status_of(failure);
    return status == STATUS_IO && misled ? STATUS_CORRUPT : status;
}

static enum status rocks_get(struct kv *kv, struct slice key, struct buf *out)
{
    struct rocks *rocks = (struct rocks *)kv;
    char *failure = NULL;
    const char *bytes = (const char *)key.data;
    rocksdb_column_family_handle_t *once = is_once_key(key) ? rocks->once.handle : NULL;
    rocksdb_pinnableslice_t *pinned =
        once == NULL
            ? rocksdb_get_pinned(rocks->db, rocks->read, bytes, key.size, &failure)
            : rocksdb_get_pinned_cf(rocks->db, rocks->read, once, bytes, key.size, &failure);
    if (failure != NULL) {
        return status_of(failure);
    }
    if (pinned == NULL) {
        return STATUS_NOT_FOUND;
    }
    size_t size;
    const char *value = rocksdb_pinnableslice_value(pinned, &size);
    buf_put(out, value, size);
    rocksdb_pinnableslice_destroy(pinned);
    return STATUS_OK;
}

/* Before version 8.7, an atomic flush that finds the disk full can leave the store stuck for good,
 * also in its close (facebook/rocksdb#11872). So none is begun that cannot fit. */
static bool lacks_space_for(const struct rocks *rocks, uint64_t size)
{
    struct statvfs disk;
    return statvfs(rocks->path, &disk) == 0 && disk.f_blocks != 0 &&
           (uint64_t)disk.f_bavail * disk.f_frsize < size;
}

/* RocksDB recovers from ENOSPC by itself, but stays read-only after EDQUOT, and its C API has no
 * Resume(). If the disk fills again during a recovery, that never ends, and neither would a close.
 * Only a new process helps then, so this returns STATUS_IO. Takes the text. */
static enum status write_status_of(struct rocks *rocks, char *error)
{
    const off_t enough = (off_t)WRITE_BUFFER_SIZE * WRITE_BUFFERS;
    bool quota = error != NULL && strstr(error, "Disk quota exceeded") != NULL;
    rocks->has_failed |= error != NULL;
    enum status status = status_of(error);
    if (quota) {
        return try_space(rocks, enough) == 0 ? STATUS_STALE : status;
    }
    bool baseless = status == STATUS_DISK_FULL && !lacks_space_for(rocks, 2 * (uint64_t)enough);
    rocks->baseless_failures = baseless ? rocks->baseless_failures + 1 : 0;
    if (rocks->baseless_failures < BASELESS_FAILURES_MAX) {
        return status;
    }
    rocks->baseless_failures = 0;
    return try_space(rocks, enough) == 0 ? STATUS_IO : status;
}

static uint64_t sum_of_families(const struct rocks *rocks, const char *property)
{
    uint64_t ordinary = 0;
    uint64_t once = 0;
    (void)rocksdb_property_int(rocks->db, property, &ordinary);
    if (rocks->once.handle != NULL) {
        (void)rocksdb_property_int_cf(rocks->db, rocks->once.handle, property, &once);
    }
    return ordinary + once;
}

/* Bytes that a flush of both families would write, at most. */
static uint64_t unflushed_size(const struct rocks *rocks)
{
    return sum_of_families(rocks, "rocksdb.cur-size-all-mem-tables");
}

static uint64_t background_errors(const struct rocks *rocks)
{
    uint64_t errors = 0;
    (void)rocksdb_property_int(rocks->db, "rocksdb.background-errors", &errors);
    return errors;
}

static bool is_flushing(const struct rocks *rocks)
{
    return sum_of_families(rocks, "rocksdb.num-immutable-mem-table") > 0;
}

/* Only a write tells the error without beginning a flush of a store that has one. */
static char *current_failure(const struct rocks *rocks)
{
    char *failure = NULL;
    rocksdb_writebatch_t *nothing = rocksdb_writebatch_create();
    rocksdb_write(rocks->db, rocks->write, nothing, &failure);
    rocksdb_writebatch_destroy(nothing);
    return failure;
}

/* A flush that fits may still lose its space. The store then gets stuck if another flush comes
 * before its recovery. So where space is short, this waits for the outstanding flush, and returns
 * its error. Call it before anything that can begin one. */
static enum status await_flush(struct rocks *rocks)
{
    if (!lacks_space_for(rocks, AMPLE_SPACE)) {
        return STATUS_OK;
    }
    for (unsigned polls = 0; polls < FLUSH_POLLS_MAX; polls++) {
        uint64_t errors = background_errors(rocks);
        uint64_t running = 0;
        (void)rocksdb_property_int(rocks->db, "rocksdb.num-running-flushes", &running);
        if (!is_flushing(rocks)) {
            rocks->errors = errors;
            return STATUS_OK;
        }
        // RocksDB does not count the failure of a flush that its recovery began.
        if (rocks->baseless_failures > 0 ||
            (running == 0 && (errors != rocks->errors || polls >= FLUSH_POLLS_MAX / 8))) {
            break;
        }
        usleep(FLUSH_POLL_US);
    }
    return write_status_of(rocks, current_failure(rocks));
}

/* Before version 8.9, a store that has recovered from a full disk still counts as stopped until it
 * is closed. Its flushes then report success as soon as they have begun. Asking for the error can
 * begin a second flush, so this asks only if there are more than `errors_before`. */
static void finish_flush(const struct rocks *rocks, uint64_t errors_before, char **failure)
{
    while (*failure == NULL && is_flushing(rocks)) {
        usleep(FLUSH_POLL_US);
        *failure = background_errors(rocks) == errors_before ? NULL : current_failure(rocks);
    }
}

/* A change of options writes to the manifest, which must not be the first to find the disk full. */
static bool may_change_options(const struct rocks *rocks)
{
    return !lacks_space_for(rocks, WRITE_BUFFER_SIZE);
}

/* After a recovery, RocksDB before 8.9 gives an ingested table the invalid number 0. So a store
 * that has had an error must be reopened first. */
static enum status prepare_once(struct rocks *rocks)
{
    char *failure = NULL;
    if (lacks_space_to_open(rocks)) {
        return STATUS_DISK_FULL;
    }
    if (!rocks->has_failed) {
        finish_flush(rocks, 0, &failure); // One that is running may still fail.
    }
    if (failure == NULL && (rocks->has_failed || background_errors(rocks) > 0)) {
        failure = current_failure(rocks);
        if (failure == NULL) {
            return STATUS_STALE;
        }
    }
    if (failure == NULL) {
        once_prepare(&rocks->once, rocks->path, &failure);
    }
    return failure == NULL ? STATUS_OK : write_status_of(rocks, failure);
}

/* Creates the family of write-once rows if the batch has the first of them, and turns on blob files
 * if it has bulk rows. */
static enum status prepare_for(struct rocks *rocks, const struct kv_batch *batch)
{
    size_t at = 0;
    struct kv_change change;
    char *failure = NULL;
    while (!rocks->once.ready && kv_batch_next(batch, &at, &change)) {
        enum status status =
            change.type == KV_PUT && is_once_key(change.key) ? prepare_once(rocks) : STATUS_OK;
        if (status != STATUS_OK) {
            return status;
        }
    }
    bulk_note(&rocks->bulk, rocks->db, rocks->kv.bulk_prefix, batch);
    if (rocks->kv.reclaim == KV_RECLAIM_NONE) {
        rocks->kv.reclaim = bulk_reclaim_state(&rocks->bulk);
    }
    if (may_change_options(rocks)) {
        bulk_before_write(&rocks->bulk, rocks->db, &failure);
    }
    return failure == NULL ? STATUS_OK : write_status_of(rocks, failure);
}

/* With room for the batch. The C API cannot reserve, and growing touches up to three times the
 * memory; so this copies as many bytes, whatever they are, and clears them. */
static rocksdb_writebatch_t *writebatch_for(const struct kv_batch *batch)
{
    struct slice bytes = kv_batch_bytes(batch);
    if (bytes.size < LARGE_BATCH_SIZE) {
        return rocksdb_writebatch_create();
    }
    rocksdb_writebatch_t *changes =
        rocksdb_writebatch_create_from((const char *)bytes.data, bytes.size);
    rocksdb_writebatch_clear(changes);
    return changes;
}

static enum status rocks_write(struct kv *kv, const struct kv_batch *batch)
{
    struct rocks *rocks = (struct rocks *)kv;
    enum status status = await_flush(rocks);
    uint64_t size = unflushed_size(rocks) + kv_batch_size(batch);
    if (status == STATUS_OK) {
        status = size >= rocks->buffer_size / 2 && lacks_space_for(rocks, size)
                     ? STATUS_DISK_FULL
                     : prepare_for(rocks, batch);
    }
    if (status != STATUS_OK) {
        return status;
    }
    rocksdb_writebatch_t *changes = writebatch_for(batch);
    size_t count;
    size_t *places = kv_batch_sort(batch, &count); // A memtable takes rising keys much faster.
    struct kv_change change;
    for (size_t i = 0; i < count && kv_batch_next(batch, &places[i], &change); i++) {
        const char *key = (const char *)change.key.data;
        const char *value = (const char *)change.value.data;
        if (is_once_key(change.key)) {
            ASSERT(change.type == KV_PUT || change.type == KV_DELETE_RANGE);
            if (change.type == KV_PUT) {
                rocksdb_writebatch_put_cf(changes, rocks->once.handle, key, change.key.size, value,
                                          change.value.size);
            }
            continue;
        }
        switch (change.type) {
        case KV_PUT:
            rocksdb_writebatch_put(changes, key, change.key.size, value, change.value.size);
            break;
        case KV_APPEND:
            rocksdb_writebatch_merge(changes, key, change.key.size, value, change.value.size);
            break;
        case KV_DELETE:
            rocksdb_writebatch_delete(changes, key, change.key.size);
            break;
        case KV_DELETE_RANGE:
            rocksdb_writebatch_delete_range(changes, key, change.key.size, value,
                                            change.value.size);
            break;
        }
    }
    free(places);
    char *failure = NULL;
    rocksdb_write(rocks->db, rocks->write, changes, &failure);
    rocksdb_writebatch_destroy(changes);
    if (failure == NULL) {
        // The batch is applied. The next write or flush reports an error.
        once_written(&rocks->once, batch, await_flush(rocks) == STATUS_OK);
    }
    return write_status_of(rocks, failure);
}

static enum status rocks_flush(struct kv *kv)
{
    struct rocks *rocks = (struct rocks *)kv;
    char *failure = NULL;
    enum status status = await_flush(rocks);
    if (status != STATUS_OK) {
        return status;
    }
    if (lacks_space_for(rocks, unflushed_size(rocks))) {
        return STATUS_DISK_FULL;
    }
    uint64_t errors = background_errors(rocks);
    once_flush(&rocks->once, rocks->flush, &failure);
    finish_flush(rocks, errors, &failure);
    if (failure == NULL) {
        rocksdb_flush(rocks->db, rocks->flush, &failure);
        finish_flush(rocks, errors, &failure);
    }
    if (failure == NULL) {
        once_reclaim(&rocks->once, &failure);
    }
    if (failure == NULL && may_change_options(rocks)) {
        bulk_after_flush(&rocks->bulk, rocks->db, &failure);
    }
    return write_status_of(rocks, failure);
}

static enum status rocks_reclaim(struct kv *kv)
{
    struct rocks *rocks = (struct rocks *)kv;
    char *failure = NULL;
    if (lacks_space_for(rocks, TABLE_SIZE)) {
        kv->reclaim = KV_RECLAIM_STARVED;
        return STATUS_OK;
    }
    bulk_reclaim(&rocks->bulk, rocks->db, kv->bulk_prefix, &failure);
    kv->reclaim = bulk_reclaim_state(&rocks->bulk);
    return write_status_of(rocks, failure);
}

/* Should this fail, the damage will be found again. */
static void rocks_condemn(struct kv *kv)
{
    const struct rocks *rocks = (const struct rocks *)kv;
    int file = open(rocks->condemned, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (file >= 0) {
        fsync(file);
        close(file);
    }
}

static struct kv_iterator *rocks_iterate(struct kv *kv, struct slice from, struct slice to)
{
    struct rocks *rocks = (struct rocks *)kv;
    struct rocks_iterator *iterator = mem_zalloc(sizeof *iterator);
    iterator->iterator.kind = &rocks_kind;
    buf_put_slice(&iterator->to, to);
    iterator->read = rocksdb_readoptions_create();
    rocksdb_readoptions_set_iterate_upper_bound(iterator->read, (const char *)iterator->to.data,
                                                iterator->to.size);
    buf_put_slice(&iterator->from, from);
    iterator->db = rocks->db;
    if (to.size > 0 && to.data[0] >= KV_ONCE_PREFIX) {
        iterator->pending = &rocks->once;
        rocks->once.starting++;
    }
    iterator->snapshot = rocksdb_create_snapshot(rocks->db);
    rocksdb_readoptions_set_snapshot(iterator->read, iterator->snapshot);
    return &iterator->iterator;
}

static void iterator_start(struct rocks_iterator *iterator)
{
    static const char first = (char)KV_ONCE_PREFIX;
    iterator->it = rocksdb_create_iterator(iterator->db, iterator->read);
    rocksdb_iter_seek(iterator->it, buf_text(&iterator->from), iterator->from.size);
    struct once_family *once = iterator->pending;
    if (once == NULL) {
        return;
    }
    if (once->handle != NULL) {
        bool within = is_once_key(buf_slice(&iterator->from));
        iterator->then = rocksdb_create_iterator_cf(iterator->db, iterator->read, once->handle);
        rocksdb_iter_seek(iterator->then, within ? buf_text(&iterator->from) : &first,
                          within ? iterator->from.size : 1);
    }
    once->starting--;
    iterator->pending = NULL;
}

/* At the end of the ordinary rows, unless an error ended them. */
static void iterator_cross(struct rocks_iterator *iterator)
{
    char *failure = NULL;
    rocksdb_iter_get_error(iterator->it, &failure);
    rocksdb_iter_destroy(failure == NULL ? iterator->it : iterator->then);
    iterator->it = failure == NULL ? iterator->then : iterator->it;
    iterator->then = NULL;
    free(failure);
}

static bool rocks_iterator_next(struct kv_iterator *base, struct slice *key, struct slice *value)
{
    struct rocks_iterator *iterator = (struct rocks_iterator *)base;
    if (iterator->it == NULL) {
        iterator_start(iterator);
    } else if (iterator->started) {
        rocksdb_iter_next(iterator->it);
    }
    iterator->started = true;
    if (iterator->then != NULL && !rocksdb_iter_valid(iterator->it)) {
        iterator_cross(iterator);
    }
    if (!rocksdb_iter_valid(iterator->it)) {
        // Asking for the next of an ended walk is not defined: seek nowhere again.
        iterator->started = false;
        return false;
    }
    size_t size;
    const char *bytes = rocksdb_iter_key(iterator->it, &size);
    *key = slice_of(bytes, size);
    bytes = rocksdb_iter_value(iterator->it, &size);
    *value = slice_of(bytes, size);
    return true;
}

static void rocks_iterator_skip(struct kv_iterator *base, struct slice from)
{
    struct rocks_iterator *iterator = (struct rocks_iterator *)base;
    ASSERT(iterator->it != NULL && iterator->then == NULL);
    if (rocksdb_iter_valid(iterator->it)) { // A seek would forget the error that has ended it.
        rocksdb_iter_seek(iterator->it, (const char *)from.data, from.size);
        iterator->started = false;
    }
}

static enum status rocks_iterator_close(struct kv_iterator *base)
{
    struct rocks_iterator *iterator = (struct rocks_iterator *)base;
    char *failure = NULL;
    if (iterator->it != NULL) {
        rocksdb_iter_get_error(iterator->it, &failure);
        rocksdb_iter_destroy(iterator->it);
    }
    if (iterator->then != NULL) {
        rocksdb_iter_destroy(iterator->then);
    }
    if (iterator->pending != NULL) {
        iterator->pending->starting--;
    }
    rocksdb_release_snapshot(iterator->db, iterator->snapshot);
    buf_close(&iterator->from);
    rocksdb_readoptions_destroy(iterator->read);
    buf_close(&iterator->to);
    free(iterator);
    return status_of(failure);
}

/* A second, read-only instance shares no cache with the first, and also reads what only a start
 * would: the manifest, and the footers and indexes of tables. */
static enum status verify_afresh(const char *path, bool direct, struct kv_cursor *cursor,
                                 size_t size)
{
    struct rocks *fresh = mem_zalloc(sizeof *fresh);
    char *failure = NULL;
    fresh->kv.kind = &rocks_kind;
    options_set(fresh, size);
    rocksdb_options_set_create_if_missing(fresh->options, 0);
    rocksdb_options_set_use_direct_reads(fresh->options, direct);
    rocksdb_options_set_max_open_files(fresh->options, VERIFY_OPEN_FILES);
    rocksdb_options_set_max_file_opening_threads(fresh->options, 1);
    rocksdb_options_set_skip_stats_update_on_db_open(fresh->options, 1);
    fresh->db = once_open(&fresh->once, fresh->options, path, true, &failure);
    // RocksDB calls the manifest corrupt whatever kept it from opening a table.
    bool environment = failure != NULL && strstr(failure, "IO error") != NULL &&
                       !is_unreadable(failure) && !names_what_is_missing(path, failure);
    enum status status =
        failure == NULL ? kv_verify_rows(&fresh->kv, cursor, size) : status_of(failure);
    rocks_close(&fresh->kv);
    return environment ? STATUS_IO : status;
}

static enum status rocks_verify(struct kv *kv, struct kv_cursor *cursor, size_t size)
{
    struct rocks *rocks = (struct rocks *)kv;
    char *failure = NULL;
    rocksdb_disable_file_deletions(rocks->db, &failure);
    if (failure != NULL) {
        return status_of(failure);
    }
    enum status status = verify_afresh(rocks->path, true, cursor, size);
    if (status != STATUS_OK) {
        // Corruption must show twice, since the manifest is being appended to. Any other error may
        // be that of a file system without O_DIRECT.
        status = verify_afresh(rocks->path, status == STATUS_CORRUPT, cursor, size);
    }
#if ROCKSDB_HAS_FORCE
    rocksdb_enable_file_deletions(rocks->db, 0, &failure);
#else
    rocksdb_enable_file_deletions(rocks->db, &failure);
#endif
    enum status enabled = status_of(failure);
    return status == STATUS_OK ? enabled : status;
}

static const struct kv_kind rocks_kind = {
    .close = rocks_close,
    .set_cache_size = rocks_set_cache_size,
    .set_pacer = rocks_set_pacer,
    .get = rocks_get,
    .write = rocks_write,
    .flush = rocks_flush,
    .reclaim = rocks_reclaim,
    .verify = rocks_verify,
    .condemn = rocks_condemn,
    .iterate = rocks_iterate,
    .iterate_frozen = rocks_iterate, // Every iterator of RocksDB is.
    .iterator_next = rocks_iterator_next,
    .iterator_skip = rocks_iterator_skip,
    .iterator_close = rocks_iterator_close,
};
