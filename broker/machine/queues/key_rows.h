/* The keys of the key index's rows, shared by its writer and its searches. The index has one
 * partition (a "stretch") for every STRETCH_SEGMENTS segments of the log, and each partition has
 * buckets by hash. */
#ifndef BROKER_MACHINE_QUEUES_KEY_ROWS_H
#define BROKER_MACHINE_QUEUES_KEY_ROWS_H

#include "broker/machine/queues/index_page.h"
#include "broker/machine/queues/key_filter.h"
#include "broker/machine/state/keys.h"

enum {
    STRETCH_SEGMENTS = LIMITS_PICK(16, 2),
    RUN_BUCKET_BITS = 12,
    /* With this many bits, a checkpoint of 8 MiB has pages of 4 KiB, and one filter in 300 matches
     * a key that its page lacks. */
    FILTER_BUCKET_BITS = LIMITS_PICK(9, 2),
};

static inline uint32_t stretch_of(uint64_t position)
{
    return (uint32_t)(position / SEGMENT_SIZE / STRETCH_SEGMENTS);
}

/* Returns how many bits of a hash choose the bucket. `family` is KEY_RUN or KEY_FILTER. */
static inline unsigned bucket_bits(enum key_family family)
{
    return family == KEY_RUN ? RUN_BUCKET_BITS : FILTER_BUCKET_BITS;
}

static inline uint16_t bucket_of(enum key_family family, uint64_t hash)
{
    return (uint16_t)(hash >> (64 - bucket_bits(family)));
}

/* Builds the key of a KEY_RUN or KEY_FILTER row. Both families use the layout of key_run(). */
static inline struct key key_row(enum key_family family, uint32_t stretch, uint16_t bucket,
                                 uint64_t time_ms, uint64_t applied)
{
    struct key key = key_run(stretch, bucket, time_ms, applied);
    key.bytes[0] = (uint8_t)family;
    return key;
}

static inline struct index_page key_page(uint64_t segment, uint64_t applied, uint16_t bucket)
{
    return (struct index_page){segment, applied, PAGE_NUMBER_KEYS + bucket};
}

#endif
