/* A run is a stretch of consecutive messages of one queue that has been copied out of the log into
 * a pack. The queue's index refers to runs where it no longer refers to the log. Packs themselves
 * belong to broker/features/tiering. Sizes are bytes, and times are milliseconds. Pure; any thread.
 */
#ifndef BROKER_MACHINE_RUNS_RUN_H
#define BROKER_MACHINE_RUNS_RUN_H

#include "common/base/buf.h"
#include "common/base/limits.h"
#include "common/base/status.h"

enum {
    PACK_SIZE_MAX = 3 * SEGMENT_SIZE,
    PACK_RUN_SIZE = 76,
    PACK_ENTRY_SIZE = 32,
    PACK_ENTRY_AT_ORIGIN = 8,
    PACK_ENTRY_AT_PLACE = 28,
};

/* Checked bytes of a pack. */
struct pack_range {
    uint32_t at;
    uint32_t size;
    uint32_t crc;
};

struct pack_run {
    uint64_t pack_id; /* 0: a gap, whose messages were deleted. Not encoded. */
    uint64_t topic_id;
    int32_t queue_id;
    int64_t first;
    uint32_t count;
    struct pack_range block;
    uint64_t first_position; /* As the index entries of its first and last message say. */
    uint64_t last_position;
    uint64_t first_ms;
    uint64_t last_ms;
    uint64_t logged_ms; /* The log's time when it had them all: their age begins here. */
};

struct pack_entry {
    uint64_t position;
    uint64_t origin; /* Where it was first stored, as a half or delayed message; else `position`. */
    uint64_t time_ms;
    int32_t tags_hash;
    uint32_t at; /* In its block. */
    uint32_t size;
};

static inline int64_t pack_run_end(const struct pack_run *run)
{
    return run->first + run->count;
}

void pack_range_encode(struct pack_range range, uint8_t *to);
struct pack_range pack_range_decode(const uint8_t *from);

void pack_run_encode(const struct pack_run *run, uint8_t to[PACK_RUN_SIZE]);
/* False if the numbers contradict each other. */
WARN_UNUSED bool pack_run_decode(const uint8_t from[PACK_RUN_SIZE], struct pack_run *run);

/* The entry of an offset of the run. False if it points outside the block. */
WARN_UNUSED bool pack_entry_read(const struct pack_run *run, struct slice entries, int64_t offset,
                                 struct pack_entry *entry);

#endif
