/* A consumer group's offsets in one topic. Private to this folder; loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_OFFSET_ROW_H
#define BROKER_MACHINE_CONSUMERS_OFFSET_ROW_H

#include "broker/machine/consumers/offset_rule.h"
#include "broker/machine/machine_internal.h"

enum { OFFSET_NONE = -1 };

struct offset_row {
    struct map_node node; /* By key: group, 0, topic (as key_offsets). */
    struct list dirty;
    struct list same_topic;
    struct list same_group;
    uint32_t count;
    int64_t *offsets;      /* OFFSET_NONE: never committed; | OFFSET_HELD. */
    struct buf resets;     /* Encoded, for each queue up to the last that was reset. */
    struct soft_row *soft; /* Owned; may be NULL. */
    struct slice group;
    struct slice topic;
    uint32_t key_size;
    uint8_t key[]; /* Group and topic point into it. */
};

/* The logged state. Accepts a NULL row. */
struct offset_state offset_row_state(const struct offset_row *row, const struct queue *queue);

/* The offset that readers get, without OFFSET_HELD; or OFFSET_NONE. Accepts a NULL row. */
int64_t offset_row_shown(const struct machine *machine, const struct offset_row *row,
                         int32_t queue_id);

/* Makes a queue's soft offset at most `offset`, and returns the former one, or 0. */
int64_t offset_row_lower_soft(const struct offset_row *row, int32_t queue_id, int64_t offset);

void offset_row_free_soft(struct offset_row *row);

#endif
