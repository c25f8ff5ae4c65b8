#include "broker/machine/operations/operation_result.h"

void operation_result_encode(enum operation_type type, const struct operation_result *result,
                             uint8_t to[OPERATION_RESULT_SIZE])
{
    memset(to, 0, OPERATION_RESULT_SIZE);
    le32_put(to, (uint32_t)result->status);
    to[4] = (uint8_t)operation_row_of(type)->result;
    to[7] = result->repeated;
    if (to[4] == RESULT_MESSAGE) {
        to[5] = result->message.duplicate;
        le64_put(to + 8, (uint64_t)result->message.queue_offset);
        le64_put(to + 16, result->message.position);
        le32_put(to + 24, result->message.count);
        le32_put(to + 28, (uint32_t)result->message.queue_id);
    } else if (to[4] == RESULT_TRANSACTION) {
        to[5] = result->transaction.changed;
        to[6] = (uint8_t)result->transaction.state;
        le64_put(to + 8, (uint64_t)result->transaction.queue_offset);
    } else if (to[4] == RESULT_LOCK) {
        le64_put(to + 8, result->locked);
    } else if (to[4] == RESULT_POP) {
        le64_put(to + 8, result->pop_ms);
    }
}

void operation_result_decode(const uint8_t from[OPERATION_RESULT_SIZE],
                             struct operation_result *result)
{
    *result =
        (struct operation_result){.status = (enum status)le32_get(from), .repeated = from[7] != 0};
    if (from[4] == RESULT_MESSAGE) {
        result->message.duplicate = from[5] != 0;
        result->message.queue_offset = (int64_t)le64_get(from + 8);
        result->message.position = le64_get(from + 16);
        result->message.count = le32_get(from + 24);
        result->message.queue_id = (int32_t)le32_get(from + 28);
    } else if (from[4] == RESULT_TRANSACTION) {
        result->transaction.changed = from[5] != 0;
        result->transaction.state = (enum transaction_state)from[6];
        result->transaction.queue_offset = (int64_t)le64_get(from + 8);
    } else if (from[4] == RESULT_LOCK) {
        result->locked = le64_get(from + 8);
    } else if (from[4] == RESULT_POP) {
        result->pop_ms = le64_get(from + 8);
    }
}
