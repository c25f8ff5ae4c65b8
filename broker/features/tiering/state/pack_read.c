/* Decodes the parts of a pack, without trusting their bytes. */
#include "broker/features/tiering/state/pack.h"
#include "common/base/crc32c.h"
#include "common/remoting/message.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

void pack_encode(const struct pack *pack, uint8_t to[PACK_ENCODED_SIZE])
{
    le64_put(to, pack->id);
    le64_put(to + 8, pack->lineage);
    le64_put(to + 16, pack->class_ms);
    le64_put(to + 24, pack->topics);
    le64_put(to + 32, pack->position_low);
    le64_put(to + 40, pack->position_high);
    le64_put(to + 48, pack->time_low_ms);
    le64_put(to + 56, pack->time_high_ms);
    le32_put(to + 64, pack->size);
    le32_put(to + 68, pack->blocks_size);
    pack_range_encode(pack->head, to + 72);
    le32_put(to + 84, 0);
}

bool pack_decode(const uint8_t from[PACK_ENCODED_SIZE], struct pack *pack)
{
    *pack = (struct pack){
        .id = le64_get(from),
        .lineage = le64_get(from + 8),
        .class_ms = le64_get(from + 16),
        .topics = le64_get(from + 24),
        .position_low = le64_get(from + 32),
        .position_high = le64_get(from + 40),
        .time_low_ms = le64_get(from + 48),
        .time_high_ms = le64_get(from + 56),
        .size = le32_get(from + 64),
        .blocks_size = le32_get(from + 68),
        .head = pack_range_decode(from + 72),
    };
    return pack->id != 0 && pack->size <= PACK_SIZE_MAX && pack->blocks_size <= pack->head.at &&
           pack->head.size >= PACK_HEAD_FIXED_SIZE && le32_get(from + 84) == 0 &&
           (uint64_t)pack->head.at + pack->head.size + PACK_FOOTER_SIZE == pack->size;
}

/* --- Blocks ------------------------------------------------------------------------------- */

bool pack_range_intact(struct pack_range range, struct slice bytes)
{
    return bytes.size == range.size && crc32c(0, bytes.data, bytes.size) == range.crc;
}

bool pack_message_read(const struct pack_run *run, struct slice block, int64_t offset,
                       struct pack_entry *entry, struct slice *message)
{
    if (block.size != run->block.size ||
        !pack_entry_read(run, pack_block_entries(run, block), offset, entry)) {
        return false;
    }
    struct message decoded;
    size_t size;
    *message = slice_of(block.data + entry->at, entry->size);
    return message_decode(*message, &decoded, &size) == STATUS_OK && size == entry->size &&
           decoded.queue_offset == offset;
}

/* --- The head and the keys ---------------------------------------------------------------- */

bool pack_head_read(struct slice bytes, struct pack_head *head)
{
    if (bytes.size < PACK_HEAD_FIXED_SIZE || le32_get(bytes.data) != PACK_MAGIC) {
        return false;
    }
    head->run_count = le32_get(bytes.data + 4);
    head->key_count = le32_get(bytes.data + 8);
    head->keys_at = le32_get(bytes.data + 12);
    head->page_count =
        (uint32_t)(((uint64_t)head->key_count + PACK_PAGE_KEYS - 1) / PACK_PAGE_KEYS);
    uint64_t runs = (uint64_t)head->run_count * PACK_RUN_SIZE;
    uint64_t fences = (uint64_t)head->page_count * PACK_FENCE_SIZE;
    uint64_t filter = le32_get(bytes.data + 16);
    if (filter == 0 || PACK_HEAD_FIXED_SIZE + runs + fences + filter != bytes.size ||
        head->keys_at + (uint64_t)head->key_count * PACK_KEY_SIZE > PACK_SIZE_MAX) {
        return false;
    }
    head->runs = slice_of(bytes.data + PACK_HEAD_FIXED_SIZE, runs);
    head->fences = slice_of(head->runs.data + runs, fences);
    head->filter = slice_of(head->fences.data + fences, filter);
    return true;
}

bool pack_head_run(const struct pack_head *head, uint32_t ordinal, struct pack_run *run)
{
    return ordinal < head->run_count &&
           pack_run_decode(head->runs.data + (size_t)ordinal * PACK_RUN_SIZE, run) &&
           run->block.size > 0;
}

uint64_t pack_key_hash(uint64_t topic_id, struct slice key)
{
    return XXH3_64bits_withSeed(key.data, key.size, topic_id);
}

uint64_t pack_position_hash(uint64_t position)
{
    uint8_t bytes[8];
    le64_put(bytes, position);
    // No topic has the id 0, so positions are hashed apart from all message keys.
    return pack_key_hash(0, slice_of(bytes, sizeof bytes));
}

uint64_t pack_filter_bit(uint64_t hash, uint32_t probe, size_t size)
{
    return ((hash & UINT32_MAX) + probe * ((hash >> 32) | 1)) % (size * 8);
}

/* Returns how many sorted items have a hash below `hash`. Each item has `size` bytes and begins
 * with its hash. */
static uint32_t rank(struct slice items, size_t size, uint64_t hash)
{
    uint32_t low = 0;
    for (uint32_t high = (uint32_t)(items.size / size); low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (le64_get(items.data + middle * size) < hash) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

void pack_head_pages(const struct pack_head *head, uint64_t hash, uint32_t *first, uint32_t *end)
{
    *first = *end = 0;
    for (uint32_t probe = 0; probe < PACK_FILTER_PROBES; probe++) {
        uint64_t bit = pack_filter_bit(hash, probe, head->filter.size);
        if ((head->filter.data[bit / 8] & (1U << (bit % 8))) == 0) {
            return;
        }
    }
    uint32_t below = rank(head->fences, PACK_FENCE_SIZE, hash);
    *first = below > 0 ? below - 1 : 0;
    *end = hash == UINT64_MAX ? head->page_count : rank(head->fences, PACK_FENCE_SIZE, hash + 1);
    *end = *end < *first ? *first : *end;
}

struct pack_range pack_head_page(const struct pack_head *head, uint32_t page)
{
    ASSERT(page < head->page_count);
    uint32_t left = head->key_count - page * PACK_PAGE_KEYS;
    return (struct pack_range){
        .at = head->keys_at + page * PACK_PAGE_KEYS * PACK_KEY_SIZE,
        .size = (left < PACK_PAGE_KEYS ? left : PACK_PAGE_KEYS) * PACK_KEY_SIZE,
        .crc = le32_get(head->fences.data + (size_t)page * PACK_FENCE_SIZE + 8),
    };
}

uint32_t pack_page_rank(struct slice page, uint64_t hash)
{
    return rank(page, PACK_KEY_SIZE, hash);
}

bool pack_page_key(struct slice page, uint32_t ordinal, struct pack_key *key)
{
    if (ordinal >= page.size / PACK_KEY_SIZE) {
        return false;
    }
    const uint8_t *at = page.data + (size_t)ordinal * PACK_KEY_SIZE;
    *key = (struct pack_key){le64_get(at), le16_get(at + 8), le16_get(at + 10)};
    return true;
}

/* --- A whole pack ------------------------------------------------------------------------- */

static bool take(struct slice bytes, struct pack_range range, struct slice *part)
{
    if ((uint64_t)range.at + range.size > bytes.size) {
        return false;
    }
    *part = slice_of(bytes.data + range.at, range.size);
    return pack_range_intact(range, *part);
}

static bool run_verify(const struct pack_run *run, struct slice bytes)
{
    struct slice block;
    struct pack_entry entry;
    struct slice message;
    bool valid = take(bytes, run->block, &block);
    for (int64_t offset = run->first; valid && offset < pack_run_end(run); offset++) {
        valid = pack_message_read(run, block, offset, &entry, &message);
    }
    return valid;
}

bool pack_verify(const struct pack *pack, struct slice bytes)
{
    struct slice part;
    struct pack_head head;
    struct pack_run run;
    uint8_t footer[PACK_FOOTER_SIZE];
    pack_range_encode(pack->head, footer);
    le32_put(footer + 12, PACK_MAGIC);
    bool valid = bytes.size == pack->size && bytes.size >= sizeof footer &&
                 memcmp(bytes.data + bytes.size - sizeof footer, footer, sizeof footer) == 0 &&
                 take(bytes, pack->head, &part) && pack_head_read(part, &head);
    for (uint32_t i = 0; valid && i < head.run_count; i++) {
        valid = pack_head_run(&head, i, &run) && run_verify(&run, bytes);
    }
    for (uint32_t i = 0; valid && i < head.page_count; i++) {
        valid = take(bytes, pack_head_page(&head, i), &part);
    }
    return valid;
}
