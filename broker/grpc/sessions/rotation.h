/* The order in which a topic's unkeyed messages take its queues (decision 0128). Under a steady
 * load, the rotation makes several passes over one broker group's queues before it moves on, so
 * that concurrent sends share log entries. Pure. */
#ifndef BROKER_GRPC_SESSIONS_ROTATION_H
#define BROKER_GRPC_SESSIONS_ROTATION_H

#include <stdint.h>

/* Valid when zeroed. */
struct rotation {
    uint64_t next; /* Modulo the number of queues, the next one's place among all groups' queues. */
    uint64_t passes;    /* Completed over the queues of the current broker group. */
    uint64_t second_ms; /* The monotonic time at which `sent` began to count. */
    uint64_t sent;
    uint64_t rate; /* The messages of the previous second. */
};

/* Moves past a message that took queue `queue_id` of its broker group's `of_group` queues. All
 * groups together have `total`. */
void rotation_advance(struct rotation *rotation, int32_t queue_id, int32_t of_group, int32_t total,
                      uint64_t now_ms);

/* Returns to single passes, so that the retry of a failed send soon meets another group. */
void rotation_spread(struct rotation *rotation);

#endif
