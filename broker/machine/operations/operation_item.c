/* The body of ITEM: mode (1 byte), stamp (8), size of the key (2), key, value. */
#include "broker/machine/items.h"
#include "broker/machine/operations/operation_decode.h"

enum { AT_STAMP = 1, AT_KEY_SIZE = 9, AT_KEY = 11 };

void entry_put_item(struct buf *entry, const struct operation_item *item)
{
    ASSERT(item_class_of(item->key) < ITEM_CLASSES && item->value.size <= ITEM_VALUE_MAX);
    size_t begin = entry_operation_begin(entry, OPERATION_ITEM);
    buf_put_u8(entry, (uint8_t)item->mode);
    buf_put_le64(entry, item->stamp);
    buf_put_le16(entry, (uint16_t)item->key.size);
    buf_put_slice(entry, item->key);
    buf_put_slice(entry, item->value);
    entry_operation_end(entry, begin);
}

enum status operation_item_decode(struct slice body, struct operation_item *item)
{
    if (body.size < AT_KEY || body.data[0] < ITEM_WRITE || body.data[0] > ITEM_CARRY_OUT ||
        le16_get(body.data + AT_KEY_SIZE) > body.size - AT_KEY) {
        return STATUS_MALFORMED;
    }
    item->mode = (enum item_mode)body.data[0];
    item->stamp = le64_get(body.data + AT_STAMP);
    item->key = slice_of(body.data + AT_KEY, le16_get(body.data + AT_KEY_SIZE));
    item->value = slice_from(body, AT_KEY + item->key.size);
    bool valid = item_class_of(item->key) < ITEM_CLASSES && item->value.size <= ITEM_VALUE_MAX &&
                 item->stamp <= INT64_MAX;
    valid = valid && (item->mode <= ITEM_DROP || item->value.size >= sizeof(uint64_t)) &&
            (item->mode != ITEM_CARRY_OUT || item->key.data[0] == ITEM_DELETION);
    return valid ? STATUS_OK : STATUS_MALFORMED;
}
