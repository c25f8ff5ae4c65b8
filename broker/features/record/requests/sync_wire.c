#include "broker/features/record/requests/sync_wire.h"

#include "broker/machine/items/items.h"

enum { COUNT_SIZE = 4, WORD_SIZE = 8, AT_KEY_SIZE = 8, AT_VALUE_SIZE = 10, AT_KEY = 14 };

void sync_put_words(struct buf *out, const void *words, size_t size)
{
    buf_put_le32(out, (uint32_t)(size / WORD_SIZE));
    for (size_t at = 0; at < size; at += WORD_SIZE) {
        uint64_t word;
        memcpy(&word, (const uint8_t *)words + at, WORD_SIZE);
        buf_put_le64(out, word);
    }
}

bool sync_take_words(struct slice *body, void *words, size_t size)
{
    if (body->size < COUNT_SIZE || le32_get(body->data) > (body->size - COUNT_SIZE) / WORD_SIZE) {
        return false;
    }
    size_t sent = (size_t)le32_get(body->data) * WORD_SIZE;
    for (size_t at = 0; at < size; at += WORD_SIZE) {
        uint64_t word = at < sent ? le64_get(body->data + COUNT_SIZE + at) : 0;
        memcpy((uint8_t *)words + at, &word, WORD_SIZE);
    }
    *body = slice_from(*body, COUNT_SIZE + sent);
    return true;
}

void sync_put_item(struct buf *out, uint64_t stamp, struct slice key, struct slice value)
{
    buf_put_le64(out, stamp);
    buf_put_le16(out, (uint16_t)key.size);
    buf_put_le32(out, (uint32_t)value.size);
    buf_put_slice(out, key);
    buf_put_slice(out, value);
}

enum status sync_take_item(struct slice *body, struct operation_item *item)
{
    if (body->size < AT_KEY) {
        return body->size == 0 ? STATUS_NOT_FOUND : STATUS_MALFORMED;
    }
    size_t key_size = le16_get(body->data + AT_KEY_SIZE);
    size_t value_size = le32_get(body->data + AT_VALUE_SIZE);
    if (key_size + value_size > body->size - AT_KEY) {
        return STATUS_MALFORMED;
    }
    *item = (struct operation_item){
        .mode = ITEM_MERGE,
        .stamp = le64_get(body->data),
        .key = slice_of(body->data + AT_KEY, key_size),
        .value = slice_of(body->data + AT_KEY + key_size, value_size),
    };
    *body = slice_from(*body, AT_KEY + key_size + value_size);
    return STATUS_OK;
}

bool sync_items_valid(struct slice body)
{
    // Leave space for the few bytes that the record puts before a key or value.
    enum { HEADROOM = 8 };
    struct operation_item item;
    enum status status;
    for (size_t count = 0; (status = sync_take_item(&body, &item)) == STATUS_OK; count++) {
        if (count == SYNC_ITEMS_MAX || item_class_of(item.key) > ITEMS_SHARED ||
            item.key.data[0] == ITEM_INTENT || item.key.size > ITEM_KEY_MAX - HEADROOM ||
            item.value.size > ITEM_VALUE_MAX - HEADROOM || item.stamp > INT64_MAX / 2) {
            return false;
        }
    }
    return status == STATUS_NOT_FOUND;
}
