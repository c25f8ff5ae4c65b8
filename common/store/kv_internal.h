/* What the kinds of store share. Private to common/store. */
#ifndef COMMON_STORE_KV_INTERNAL_H
#define COMMON_STORE_KV_INTERNAL_H

#include "common/store/kv.h"

#include <stdatomic.h>

/* A kind of store. Each function has the contract of its namesake in kv.h, but kv.c sees to what
 * follows from STATUS_CORRUPT. */
struct kv_kind {
    void (*close)(struct kv *kv);
    enum status (*get)(struct kv *kv, struct slice key, struct buf *out);
    enum status (*write)(struct kv *kv, const struct kv_batch *batch);
    enum status (*flush)(struct kv *kv);
    enum status (*reclaim)(struct kv *kv); /* NULL if a deletion frees its space at once. */
    /* NULL if the kind has no cache to get past. */
    enum status (*verify)(struct kv *kv, struct kv_cursor *cursor, size_t size);
    void (*condemn)(struct kv *kv);
    void (*set_cache_size)(struct kv *kv, size_t size);       /* NULL if it has no cache. */
    void (*set_pacer)(struct kv *kv, struct io_pacer *pacer); /* NULL if it has no disk. */
    struct kv_iterator *(*iterate)(struct kv *kv, struct slice from, struct slice to);
    struct kv_iterator *(*iterate_frozen)(struct kv *kv, struct slice from, struct slice to);
    bool (*iterator_next)(struct kv_iterator *iterator, struct slice *key, struct slice *value);
    void (*iterator_skip)(struct kv_iterator *iterator, struct slice from);
    enum status (*iterator_close)(struct kv_iterator *iterator);
};

/* First member of every kind's own struct. */
struct kv {
    const struct kv_kind *kind;
    atomic_bool damaged;
    bool replaceable;    /* Loop thread. */
    uint8_t bulk_prefix; /* 0: there are no bulk rows. */
    _Atomic enum kv_reclaim reclaim;
};

struct kv_iterator {
    const struct kv_kind *kind;
    struct kv *kv; /* Set by kv.c. */
};

/* kv_verify() by reading rows in the ordinary way. */
enum status kv_verify_rows(struct kv *kv, struct kv_cursor *cursor, size_t size);

enum kv_change_type { KV_PUT = 1, KV_DELETE = 2, KV_DELETE_RANGE = 3, KV_APPEND = 4 };

struct kv_change {
    enum kv_change_type type;
    struct slice key;
    struct slice value; /* KV_DELETE_RANGE: the end, exclusive. KV_APPEND: packed, see below. */
};

/* How an append is packed: where it begins (le32), then its bytes. */
enum { KV_APPEND_HEADER_SIZE = 4 };

/* Walk the changes of a batch in order: *at starts as 0; false at the end. Borrows from batch. */
bool kv_batch_next(const struct kv_batch *batch, size_t *at, struct kv_change *change);
/* Returns a new array of where its changes are, as for kv_batch_next(). Between range deletions
 * they are sorted by key, which has the same effect. */
size_t *kv_batch_sort(const struct kv_batch *batch, size_t *count);
/* Its changes in their private encoding. */
struct slice kv_batch_bytes(const struct kv_batch *batch);

#endif
