/* A pack: visible messages as consumers get them, sorted by topic, queue and offset, and written
 * once. docs/storage.md has the layout:
 *
 *   blocks     one per run: consecutive messages of one queue, then an entry for each
 *   key pages  hashes of keys and of positions, sorted
 *   head       the runs, the first hash of each key page, and a Bloom filter
 *   footer     where the head is
 *
 * Each part is read alone and has a checksum in whatever leads to it. Sizes are bytes, and times
 * are milliseconds. Pure; any thread. */
#ifndef BROKER_FEATURES_TIERING_STATE_PACK_H
#define BROKER_FEATURES_TIERING_STATE_PACK_H

#include "broker/machine/runs/run.h"
#include "common/base/buf.h"
#include "common/base/limits.h"
#include "common/base/status.h"

enum {
    /* A block, or a pack, is closed once it has reached its target. */
    PACK_BLOCK_TARGET = LIMITS_PICK(512, 4) * 1024,
    PACK_BLOCK_MESSAGES_MAX = LIMITS_PICK(2048, 16),
    PACK_SIZE_TARGET = SEGMENT_SIZE / 8 * 5,
    PACK_RUNS_MAX = LIMITS_PICK(4096, 48),
    PACK_MESSAGES_MAX = LIMITS_PICK(256 * 1024, 256),
    PACK_KEYS_MAX = 8 * PACK_MESSAGES_MAX,
    PACK_MESSAGE_KEYS_MAX = 66, /* With its positions. */
    PACK_PAGE_KEYS = LIMITS_PICK(4096, 16),
    PACK_PART_SIZE = LIMITS_PICK(64, 2) * 1024, /* Of a row, where the store holds the pack. */

    PACK_ENCODED_SIZE = 88,
    PACK_KEY_SIZE = 12,
    PACK_FENCE_SIZE = 12,
    PACK_HEAD_FIXED_SIZE = 20,
    PACK_FOOTER_SIZE = 16,
    PACK_MAGIC = 0x70514D52, /* "RMQp" */
    PACK_FILTER_PROBES = 7,
};

struct pack {
    uint64_t id;
    uint64_t lineage;  /* Of the archive's folder that has it; 0: the store has it. */
    uint64_t class_ms; /* The retention of its topics when it was written; 0: unlimited. */
    uint64_t topics;   /* Has pack_topic_bit() of each. */
    /* Bounds, inclusive, of the positions that name its messages and of their store times. */
    uint64_t position_low;
    uint64_t position_high;
    uint64_t time_low_ms;
    uint64_t time_high_ms;
    uint32_t size;
    uint32_t blocks_size;
    struct pack_range head;
};

static inline uint64_t pack_topic_bit(uint64_t topic_id)
{
    return UINT64_C(1) << (topic_id % 64);
}

void pack_encode(const struct pack *pack, uint8_t to[PACK_ENCODED_SIZE]);
/* False if the numbers contradict each other. */
WARN_UNUSED bool pack_decode(const uint8_t from[PACK_ENCODED_SIZE], struct pack *pack);

/* --- Reading ------------------------------------------------------------------------------ */

WARN_UNUSED bool pack_range_intact(struct pack_range range, struct slice bytes);

/* The entries at the end of a run's block. */
static inline struct slice pack_block_entries(const struct pack_run *run, struct slice block)
{
    return slice_from(block, run->block.size - (size_t)run->count * PACK_ENTRY_SIZE);
}

/* pack_entry_read() together with the message, whose store host is zero. False if either is
 * malformed. */
WARN_UNUSED bool pack_message_read(const struct pack_run *run, struct slice block, int64_t offset,
                                   struct pack_entry *entry, struct slice *message);

/* Borrows. */
struct pack_head {
    uint32_t run_count;
    uint32_t key_count;
    uint32_t keys_at;
    uint32_t page_count;
    struct slice runs;
    struct slice fences;
    struct slice filter;
};

WARN_UNUSED bool pack_head_read(struct slice bytes, struct pack_head *head);
WARN_UNUSED bool pack_head_run(const struct pack_head *head, uint32_t ordinal,
                               struct pack_run *run);

uint64_t pack_key_hash(uint64_t topic_id, struct slice key);
uint64_t pack_position_hash(uint64_t position);
/* Bit `probe` of those that a hash sets in a filter of `size` bytes. */
uint64_t pack_filter_bit(uint64_t hash, uint32_t probe, size_t size);

/* The key pages [*first, *end) that may have a hash; mostly none if the pack lacks it. */
void pack_head_pages(const struct pack_head *head, uint64_t hash, uint32_t *first, uint32_t *end);
struct pack_range pack_head_page(const struct pack_head *head, uint32_t page);

struct pack_key {
    uint64_t hash;
    uint32_t run; /* Ordinals. */
    uint32_t message;
};

/* How many keys of a page are below a hash. Equal ones follow, newest message first. */
uint32_t pack_page_rank(struct slice page, uint64_t hash);
/* False beyond the page's end. */
WARN_UNUSED bool pack_page_key(struct slice page, uint32_t ordinal, struct pack_key *key);

/* Checks every byte of a whole pack against its description. */
WARN_UNUSED bool pack_verify(const struct pack *pack, struct slice bytes);

/* --- Writing ------------------------------------------------------------------------------ */

/* Valid when zeroed. */
struct pack_builder {
    struct buf bytes;
    struct buf runs; /* struct pack_run; the last one is open while `entries` has any. */
    struct buf entries;
    uint32_t message_count;
};

void pack_builder_close(struct pack_builder *builder);
uint32_t pack_builder_run_count(const struct pack_builder *builder);
/* NULL if no run is open. */
const struct pack_run *pack_builder_open_run(const struct pack_builder *builder);
/* Ends the open run, if there is one. */
void pack_builder_end_run(struct pack_builder *builder);

struct pack_place {
    uint64_t topic_id;
    int32_t queue_id;
    int64_t offset;
    uint64_t logged_ms;
};

/* Makes room for a message of entry->size bytes, and returns where in `bytes` the caller puts it
 * before the pack is sealed. It continues the open run, or else begins one. */
size_t pack_builder_add(struct pack_builder *builder, const struct pack_place *place,
                        const struct pack_entry *entry);

/* Changes the origin of the message that lies `at`, whose run has ended. */
void pack_builder_set_origin(struct pack_builder *builder, size_t at, uint64_t origin);

/* Completes `bytes`, which has a message, and sets all of *pack but id, lineage and class. Takes
 * long. Errors: STATUS_CORRUPT  a message is malformed; STATUS_LIMIT  above PACK_KEYS_MAX. */
WARN_UNUSED enum status pack_builder_seal(struct pack_builder *builder, struct pack *pack);
/* Appends the data of the operation PACK. */
void pack_builder_describe(const struct pack_builder *builder, const struct pack *pack,
                           struct buf *out);

#endif
