/* Encodes an operation's result, for a follower that forwarded the operation and for the stored
 * results of numbered operations (senders.h). Little-endian: u32 status, u8 kind (enum
 * operation_result_kind), u8 flag (duplicate or changed), u8 state, u8 repeated, i64 queue_offset
 * (lock: u64 places taken; pop: u64 pop_ms), u64 position, u32 count, i32 queue_id. Pure; any
 * thread. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_RESULT_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_RESULT_H

#include "broker/machine/machine.h"

enum { OPERATION_RESULT_SIZE = 32 };

void operation_result_encode(enum operation_type type, const struct operation_result *result,
                             uint8_t to[OPERATION_RESULT_SIZE]);
void operation_result_decode(const uint8_t from[OPERATION_RESULT_SIZE],
                             struct operation_result *result);

#endif
