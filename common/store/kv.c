#include "common/store/kv_internal.h"
#include "common/store/kv_once.h"

#include <stdlib.h>

/* Changes back to back: type, size of key, size of value, key, value. Independent of the kind of
 * store, so that whoever fills a batch need not know where it will go. */
struct kv_batch {
    struct buf changes;
};

enum { CHANGE_HEADER_SIZE = 1 + 4 + 4 };

static void add_header(struct kv_batch *batch, enum kv_change_type type, struct slice key,
                       size_t value_size);
static void add(struct kv_batch *batch, enum kv_change_type type, struct slice key,
                struct slice value);

void kv_set_cache_size(struct kv *kv, size_t size)
{
    if (kv->kind->set_cache_size != NULL) {
        kv->kind->set_cache_size(kv, size);
    }
}

void kv_set_pacer(struct kv *kv, struct io_pacer *pacer)
{
    if (kv->kind->set_pacer != NULL) {
        kv->kind->set_pacer(kv, pacer);
    }
}

void kv_set_bulk_prefix(struct kv *kv, uint8_t prefix)
{
    kv->bulk_prefix = prefix;
}

void kv_close(struct kv *kv)
{
    if (kv != NULL) {
        kv->kind->close(kv);
    }
}

void kv_note_damage(struct kv *kv)
{
    atomic_store(&kv->damaged, true);
}

void kv_set_replaceable(struct kv *kv)
{
    kv->replaceable = true;
}

void kv_give_up(struct kv *kv)
{
    if (kv->replaceable && kv_damaged(kv)) {
        kv->kind->condemn(kv);
    }
}

bool kv_damaged(const struct kv *kv)
{
    return atomic_load(&kv->damaged);
}

static enum status noted(struct kv *kv, enum status status)
{
    if (status == STATUS_CORRUPT) {
        kv_note_damage(kv);
    }
    return status;
}

enum status kv_get(struct kv *kv, struct slice key, struct buf *out)
{
    return noted(kv, kv->kind->get(kv, key, out));
}

enum status kv_write(struct kv *kv, struct kv_batch *batch)
{
    return noted(kv, kv->kind->write(kv, batch));
}

enum status kv_flush(struct kv *kv)
{
    return noted(kv, kv->kind->flush(kv));
}

enum kv_reclaim kv_reclaim_state(const struct kv *kv)
{
    return kv->reclaim;
}

enum status kv_reclaim(struct kv *kv)
{
    return kv->reclaim == KV_RECLAIM_NONE ? STATUS_OK : noted(kv, kv->kind->reclaim(kv));
}

struct kv_iterator *kv_iterate(struct kv *kv, struct slice from, struct slice to)
{
    struct kv_iterator *iterator = kv->kind->iterate(kv, from, to);
    iterator->kv = kv;
    return iterator;
}

struct kv_iterator *kv_iterate_frozen(struct kv *kv, struct slice from, struct slice to)
{
    struct kv_iterator *iterator = kv->kind->iterate_frozen(kv, from, to);
    iterator->kv = kv;
    return iterator;
}

bool kv_iterator_next(struct kv_iterator *iterator, struct slice *key, struct slice *value)
{
    return iterator->kind->iterator_next(iterator, key, value);
}

void kv_iterator_skip(struct kv_iterator *iterator, struct slice from)
{
    iterator->kind->iterator_skip(iterator, from);
}

enum status kv_iterator_close(struct kv_iterator *iterator)
{
    struct kv *kv = iterator->kv;
    return noted(kv, iterator->kind->iterator_close(iterator));
}

enum status kv_verify_rows(struct kv *kv, struct kv_cursor *cursor, size_t size)
{
    static const uint8_t end[] = {0xFF};
    struct kv_iterator *iterator =
        kv_iterate(kv, slice_of(cursor->key, cursor->key_size), slice_of(end, sizeof end));
    struct kv_cursor next = {};
    struct slice key;
    struct slice value;
    while (kv_iterator_next(iterator, &key, &value)) {
        if (next.verified >= size && key.size <= sizeof next.key) {
            memcpy(next.key, key.data, key.size);
            next.key_size = key.size;
            break;
        }
        next.verified += key.size + value.size;
    }
    enum status status = kv_iterator_close(iterator);
    if (status == STATUS_OK) {
        *cursor = next;
    }
    return status;
}

enum status kv_verify(struct kv *kv, struct kv_cursor *cursor, size_t size)
{
    cursor->verified = 0;
    return kv->kind->verify == NULL ? kv_verify_rows(kv, cursor, size)
                                    : noted(kv, kv->kind->verify(kv, cursor, size));
}

struct kv_batch *kv_batch_new(void)
{
    return mem_zalloc(sizeof(struct kv_batch));
}

void kv_batch_free(struct kv_batch *batch)
{
    if (batch != NULL) {
        buf_close(&batch->changes);
        free(batch);
    }
}

void kv_batch_reserve(struct kv_batch *batch, size_t size)
{
    buf_reserve(&batch->changes, size);
}

void kv_batch_put(struct kv_batch *batch, struct slice key, struct slice value)
{
    add(batch, KV_PUT, key, value);
}

void kv_batch_append(struct kv_batch *batch, struct slice key, size_t at, struct slice bytes)
{
    ASSERT(at <= UINT32_MAX);
    add_header(batch, KV_APPEND, key, KV_APPEND_HEADER_SIZE + bytes.size);
    buf_put_le32(&batch->changes, (uint32_t)at);
    buf_put_slice(&batch->changes, bytes);
}

void kv_batch_delete(struct kv_batch *batch, struct slice key)
{
    add(batch, KV_DELETE, key, slice_of(NULL, 0));
}

void kv_batch_delete_range(struct kv_batch *batch, struct slice from, struct slice to)
{
    add(batch, KV_DELETE_RANGE, from, to);
}

void kv_batch_retire(struct kv_batch *batch, struct slice end)
{
    static const uint8_t first[] = {KV_ONCE_PREFIX};
    ASSERT(end.size > 0 && end.data[0] == KV_ONCE_PREFIX);
    add(batch, KV_DELETE_RANGE, slice_of(first, sizeof first), end);
}

size_t kv_batch_size(const struct kv_batch *batch)
{
    return batch->changes.size;
}

struct slice kv_batch_bytes(const struct kv_batch *batch)
{
    return buf_slice(&batch->changes);
}

bool kv_batch_next(const struct kv_batch *batch, size_t *at, struct kv_change *change)
{
    if (*at == batch->changes.size) {
        return false;
    }
    const uint8_t *bytes = batch->changes.data + *at;
    size_t key_size = le32_get(bytes + 1);
    size_t value_size = le32_get(bytes + 5);
    change->type = (enum kv_change_type)bytes[0];
    change->key = slice_of(bytes + CHANGE_HEADER_SIZE, key_size);
    change->value = slice_of(bytes + CHANGE_HEADER_SIZE + key_size, value_size);
    *at += CHANGE_HEADER_SIZE + key_size + value_size;
    return true;
}

static int compare_changes(const void *left, const void *right, void *changes)
{
    const uint8_t *a = (const uint8_t *)changes + *(const size_t *)left;
    const uint8_t *b = (const uint8_t *)changes + *(const size_t *)right;
    int order = slice_compare(slice_of(a + CHANGE_HEADER_SIZE, le32_get(a + 1)),
                              slice_of(b + CHANGE_HEADER_SIZE, le32_get(b + 1)));
    return order != 0 ? order : (a > b) - (a < b);
}

size_t *kv_batch_sort(const struct kv_batch *batch, size_t *count)
{
    struct kv_change change;
    *count = 0;
    for (size_t at = 0; kv_batch_next(batch, &at, &change);) {
        ++*count;
    }
    size_t *places = mem_alloc((*count + 1) * sizeof *places);
    for (size_t i = 0, first = 0, at = 0; i <= *count; i++) {
        places[i] = at;
        if (!kv_batch_next(batch, &at, &change) || change.type == KV_DELETE_RANGE) {
            qsort_r(places + first, i - first, sizeof *places, compare_changes,
                    batch->changes.data);
            first = i + 1;
        }
    }
    return places;
}

static void add_header(struct kv_batch *batch, enum kv_change_type type, struct slice key,
                       size_t value_size)
{
    ASSERT(key.size <= UINT32_MAX && value_size <= UINT32_MAX);
    buf_reserve(&batch->changes, CHANGE_HEADER_SIZE + key.size + value_size);
    buf_put_u8(&batch->changes, (uint8_t)type);
    buf_put_le32(&batch->changes, (uint32_t)key.size);
    buf_put_le32(&batch->changes, (uint32_t)value_size);
    buf_put_slice(&batch->changes, key);
}

static void add(struct kv_batch *batch, enum kv_change_type type, struct slice key,
                struct slice value)
{
    add_header(batch, type, key, value.size);
    buf_put_slice(&batch->changes, value);
}
