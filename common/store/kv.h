/* An ordered key-value store: the state machine's backing, never its log.
 *
 * Two kinds behind one interface: RocksDB with its write-ahead log off (the Raft log is the log)
 * and a twin in memory for the simulator, with "crash": what was not flushed is gone, as after a
 * power cut. A batch is applied atomically; after a crash the store is as it was after some batch,
 * never between two. One thread at a time, except where it says otherwise.
 *
 * Damage in it, found by whatever call gave STATUS_CORRUPT, stays known: kv_damaged(). */
#ifndef COMMON_STORE_KV_H
#define COMMON_STORE_KV_H

#include "common/base/buf.h"
#include "common/base/process/io_pacer.h"
#include "common/base/status.h"

struct kv;
struct kv_batch;
struct kv_iterator;

/* Open (or create) a RocksDB below the directory `path`. cache_size in bytes bounds its block
 * cache. Errors (message in *error, to be freed): STATUS_IO, STATUS_LOCKED, STATUS_DISK_FULL,
 * STATUS_CORRUPT (also: it was condemned). */
[[nodiscard]] enum status kv_open_rocksdb(const char *path, size_t cache_size, struct kv **out,
                                          char **error);

/* An empty store in memory. Never fails. */
struct kv *kv_open_memory(void);

/* Memory store only: forget all batches since the last kv_flush(). */
void kv_memory_crash(struct kv *kv);

/* Memory store only: nothing can be read or written from now on, but STATUS_CORRUPT. */
void kv_memory_rot(struct kv *kv);

void kv_close(struct kv *kv);

/* Change the bound of the block cache, in bytes. Write buffers keep their size. */
void kv_set_cache_size(struct kv *kv, size_t size);

/* Has the store's flushes and compactions write through the pacer, which must outlive every store
 * on the same file system. */
void kv_set_pacer(struct kv *kv, struct io_pacer *pacer);

enum { KV_BULK_SIZE_MIN = 64 * 1024 };

/* Declares that rows whose key begins with this byte are bulk: they never change, and neighbours
 * are deleted together. Those of at least KV_BULK_SIZE_MIN bytes then reach the disk only once, in
 * files that need feature level 5. It lasts until the store is closed. Not during a write. */
void kv_set_bulk_prefix(struct kv *kv, uint8_t prefix);

enum kv_reclaim {
    KV_RECLAIM_NONE,
    KV_RECLAIM_DUE, /* Deleted bulk rows may still take disk space. */
    KV_RECLAIM_UNDER_WAY,
    KV_RECLAIM_STARVED, /* The last step found too little free space. */
};

/* Any thread. */
enum kv_reclaim kv_reclaim_state(const struct kv *kv);
/* Takes one step toward freeing the space of deleted bulk rows. Call it after a write and its
 * flush, every few seconds while there is something to reclaim. Errors: as kv_flush(). */
[[nodiscard]] enum status kv_reclaim(struct kv *kv);

/* Was anything of it found damaged since it was opened? Any thread. */
bool kv_damaged(const struct kv *kv);
/* What it gave is not what was put into it, though it does not know. Any thread. */
void kv_note_damage(struct kv *kv);
/* Its owner can build it anew. */
void kv_set_replaceable(struct kv *kv);
/* It cannot be used on. If it is damaged and replaceable it is condemned: it does not open again.
 */
void kv_give_up(struct kv *kv);

/* Append the value of key to out; STATUS_NOT_FOUND if absent; STATUS_IO, STATUS_CORRUPT. Any
 * thread. */
[[nodiscard]] enum status kv_get(struct kv *kv, struct slice key, struct buf *out);

struct kv_batch *kv_batch_new(void);
void kv_batch_free(struct kv_batch *batch);
/* Makes room for so many more bytes, so that adding them copies nothing twice. */
void kv_batch_reserve(struct kv_batch *batch, size_t size);
void kv_batch_put(struct kv_batch *batch, struct slice key, struct slice value); /* Copies. */
/* Let the value of key, or nothing if there is none, go on with `bytes` from its byte `at` on; what
 * it had there goes. So doing it twice is doing it once. Costs what `bytes` has, however long the
 * value is. To begin behind the end of the value makes it STATUS_CORRUPT; the store in memory
 * asserts it. */
void kv_batch_append(struct kv_batch *batch, struct slice key, size_t at, struct slice bytes);
void kv_batch_delete(struct kv_batch *batch, struct slice key);
/* Delete [from, to). */
void kv_batch_delete_range(struct kv_batch *batch, struct slice from, struct slice to);
/* Bytes and operations in it. */
size_t kv_batch_size(const struct kv_batch *batch);

/* Apply a batch; it stays the caller's. May run in a pool thread while the loop thread reads.
 * Errors: STATUS_DISK_FULL  nothing of it was applied; try again when there is room.
 *         STATUS_STALE  there is room again, but the store must be closed and opened to use it.
 *         STATUS_IO, STATUS_CORRUPT  the store is to be considered broken. */
[[nodiscard]] enum status kv_write(struct kv *kv, struct kv_batch *batch);

/* Make everything written so far durable; blocks (pool thread).
 * Errors: STATUS_DISK_FULL (it stays readable, and is durable after a later flush), STATUS_IO,
 * STATUS_CORRUPT, STATUS_STALE. */
[[nodiscard]] enum status kv_flush(struct kv *kv);

enum { KV_CURSOR_KEY_MAX = 1024 };

struct kv_cursor {
    size_t key_size; /* 0: at the beginning, which is also where a pass ends. */
    uint8_t key[KV_CURSOR_KEY_MAX];
    size_t verified; /* Bytes, by the last call. */
};

/* Verify about `size` bytes of what is on disk, past all caches, and advance the cursor. Blocks;
 * any thread. Errors: STATUS_CORRUPT, STATUS_IO. */
[[nodiscard]] enum status kv_verify(struct kv *kv, struct kv_cursor *cursor, size_t size);

/* Walk keys in order from `from` (inclusive) to `to` (exclusive); sees what was written before. */
struct kv_iterator *kv_iterate(struct kv *kv, struct slice from, struct slice to);
/* The same, but sees the store as it is now, whatever is written later. Reads nothing before
 * the first kv_iterator_next(). */
struct kv_iterator *kv_iterate_frozen(struct kv *kv, struct slice from, struct slice to);
/* False at the end or on error. Key and value are valid until the next call. */
bool kv_iterator_next(struct kv_iterator *iterator, struct slice *key, struct slice *value);
/* Goes on at `from`, which lies beyond the row that was read last. Not for frozen walks, or those
 * with write-once rows. */
void kv_iterator_skip(struct kv_iterator *iterator, struct slice from);
/* STATUS_OK, or what stopped the walk. */
[[nodiscard]] enum status kv_iterator_close(struct kv_iterator *iterator);

#endif
