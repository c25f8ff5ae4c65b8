/* The bodies of operation_review.h. */
#include "broker/machine/operations/operation_decode.h"

void entry_put_review(struct buf *entry, enum operation_type type, uint64_t position,
                      struct slice data)
{
    ASSERT(operation_is_review(type));
    size_t begin = entry_operation_begin(entry, type);
    buf_put_le64(entry, position);
    buf_put_slice(entry, data);
    entry_operation_end(entry, begin);
}

static bool data_fits(enum operation_type type, struct slice data)
{
    switch (type) {
    case OPERATION_RULE:
        return data.size <= IDENTITY_NAMES_MAX;
    case OPERATION_IDENTIFY:
        return data.size == VARIANT_SIZE;
    case OPERATION_LIST:
    case OPERATION_RESEND:
        return data.size <= MESSAGE_SIZE_MAX;
    default:
        return data.size == 0;
    }
}

enum status operation_review_decode(struct operation *operation)
{
    if (operation->body.size < REVIEW_PREFIX_SIZE) {
        return STATUS_MALFORMED;
    }
    operation->review.position = le64_get(operation->body.data);
    operation->review.data = slice_from(operation->body, REVIEW_PREFIX_SIZE);
    return data_fits(operation->type, operation->review.data) ? STATUS_OK : STATUS_MALFORMED;
}
