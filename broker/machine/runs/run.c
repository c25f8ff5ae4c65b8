#include "broker/machine/runs/run.h"

#include "common/remoting/message.h"

void pack_range_encode(struct pack_range range, uint8_t *to)
{
    le32_put(to, range.at);
    le32_put(to + 4, range.size);
    le32_put(to + 8, range.crc);
}

struct pack_range pack_range_decode(const uint8_t *from)
{
    return (struct pack_range){le32_get(from), le32_get(from + 4), le32_get(from + 8)};
}

void pack_run_encode(const struct pack_run *run, uint8_t to[PACK_RUN_SIZE])
{
    le64_put(to, run->topic_id);
    le32_put(to + 8, (uint32_t)run->queue_id);
    le64_put(to + 12, (uint64_t)run->first);
    le32_put(to + 20, run->count);
    pack_range_encode(run->block, to + 24);
    le64_put(to + 36, run->first_position);
    le64_put(to + 44, run->last_position);
    le64_put(to + 52, run->first_ms);
    le64_put(to + 60, run->last_ms);
    le64_put(to + 68, run->logged_ms);
}

bool pack_run_decode(const uint8_t from[PACK_RUN_SIZE], struct pack_run *run)
{
    *run = (struct pack_run){
        .topic_id = le64_get(from),
        .queue_id = (int32_t)le32_get(from + 8),
        .first = (int64_t)le64_get(from + 12),
        .count = le32_get(from + 20),
        .block = pack_range_decode(from + 24),
        .first_position = le64_get(from + 36),
        .last_position = le64_get(from + 44),
        .first_ms = le64_get(from + 52),
        .last_ms = le64_get(from + 60),
        .logged_ms = le64_get(from + 68),
    };
    bool gap = run->block.size == 0;
    return run->queue_id >= 0 && run->first >= 0 && run->count > 0 &&
           run->first < INT64_MAX - run->count &&
           (uint64_t)run->block.at + run->block.size <= PACK_SIZE_MAX &&
           (gap || (uint64_t)run->count * (PACK_ENTRY_SIZE + MESSAGE_SIZE_MIN) <= run->block.size);
}

bool pack_entry_read(const struct pack_run *run, struct slice entries, int64_t offset,
                     struct pack_entry *entry)
{
    ASSERT(offset >= run->first && offset < pack_run_end(run));
    ASSERT(entries.size == (size_t)run->count * PACK_ENTRY_SIZE);
    const uint8_t *at = entries.data + (size_t)(offset - run->first) * PACK_ENTRY_SIZE;
    uint32_t messages_end = run->block.size - (uint32_t)entries.size;
    uint32_t begin = le32_get(at + PACK_ENTRY_AT_PLACE);
    uint32_t end = offset + 1 < pack_run_end(run)
                       ? le32_get(at + PACK_ENTRY_SIZE + PACK_ENTRY_AT_PLACE)
                       : messages_end;
    *entry = (struct pack_entry){
        .position = le64_get(at),
        .origin = le64_get(at + PACK_ENTRY_AT_ORIGIN),
        .time_ms = le64_get(at + 16),
        .tags_hash = (int32_t)le32_get(at + 24),
        .at = begin,
        .size = end - begin,
    };
    return begin < end && end <= messages_end && entry->size >= MESSAGE_SIZE_MIN &&
           entry->size <= MESSAGE_SIZE_MAX;
}
