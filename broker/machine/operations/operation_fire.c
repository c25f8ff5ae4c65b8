/* The codec of FIRE_DUE. */
#include "broker/machine/operations/operation_decode.h"
#include "common/base/bytes.h"

void entry_put_fire_due(struct buf *entry, const struct operation_fire_due *fire)
{
    size_t begin = entry_operation_begin(entry, OPERATION_FIRE_DUE);
    buf_put_le64(entry, fire->topic_id);
    buf_put_le64(entry, fire->due_ms);
    buf_put_le64(entry, fire->position);
    buf_put_slice(entry, fire->message);
    entry_operation_end(entry, begin);
}

enum status operation_fire_due_decode(struct slice body, struct operation_fire_due *fire)
{
    if (body.size < FIRE_DUE_PREFIX_SIZE) {
        return STATUS_MALFORMED;
    }
    *fire = (struct operation_fire_due){
        .topic_id = le64_get(body.data),
        .due_ms = le64_get(body.data + 8),
        .position = le64_get(body.data + 16),
        .message = slice_from(body, FIRE_DUE_PREFIX_SIZE),
    };
    return STATUS_OK;
}
