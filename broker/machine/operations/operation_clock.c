/* The body of CLOCK. */
#include "broker/machine/operations/operation_decode.h"

enum { AT_UNCONFIRMED = 8, BODY_SIZE = 9 };

void entry_put_clock(struct buf *entry, const struct operation_clock *clock)
{
    size_t begin = entry_operation_begin(entry, OPERATION_CLOCK);
    buf_put_le64(entry, clock->step_ms);
    buf_put_u8(entry, clock->unconfirmed);
    entry_operation_end(entry, begin);
}

enum status operation_clock_decode(struct slice body, struct operation_clock *clock)
{
    if (body.size != BODY_SIZE || body.data[AT_UNCONFIRMED] > 1) {
        return STATUS_MALFORMED;
    }
    *clock = (struct operation_clock){le64_get(body.data), body.data[AT_UNCONFIRMED] != 0};
    return STATUS_OK;
}
