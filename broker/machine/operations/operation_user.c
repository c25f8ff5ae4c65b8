/* The body of USER_PUT: expected revision (8 bytes), size of the name (1), name, record. */
#include "broker/machine/operations/operation_decode.h"
#include "broker/machine/users.h"

enum { AT_NAME_SIZE = 8, AT_NAME = 9 };

void entry_put_user(struct buf *entry, const struct operation_user_put *put)
{
    ASSERT(put->name.size > 0 && put->name.size <= UINT8_MAX &&
           put->record.size <= USER_RECORD_MAX);
    size_t begin = entry_operation_begin(entry, OPERATION_USER_PUT);
    buf_put_le64(entry, put->revision);
    buf_put_u8(entry, (uint8_t)put->name.size);
    buf_put_slice(entry, put->name);
    buf_put_slice(entry, put->record);
    entry_operation_end(entry, begin);
}

enum status operation_user_put_decode(struct slice body, struct operation_user_put *put)
{
    size_t size = body.size < AT_NAME ? 0 : body.data[AT_NAME_SIZE];
    if (size == 0 || size > body.size - AT_NAME) {
        return STATUS_MALFORMED;
    }
    put->revision = le64_get(body.data);
    put->name = slice_of(body.data + AT_NAME, size);
    put->record = slice_from(body, AT_NAME + size);
    return put->record.size <= USER_RECORD_MAX ? STATUS_OK : STATUS_MALFORMED;
}
