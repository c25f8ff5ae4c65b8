#include "broker/machine/queues/key_filter.h"

#include "broker/machine/state/rows.h"
#include "common/base/bytes.h"

enum { HEADER_SIZE = 16, FINGERPRINT_SIZE = 2 };

/* Takes the low bits of the hash, because the high bits choose the page. */
static uint16_t fingerprint_of(uint64_t hash)
{
    return (uint16_t)hash;
}

void key_filter_encode(uint64_t segment, struct slice entries, struct buf *out)
{
    size_t count = entries.size / KEY_ENTRY_SIZE;
    ASSERT(count > 0);
    uint8_t *value = buf_extend(out, HEADER_SIZE + count * FINGERPRINT_SIZE);
    uint64_t earliest_ms = UINT64_MAX;
    for (size_t i = 0; i < count; i++) {
        struct key_entry entry;
        key_entry_decode(entries.data + i * KEY_ENTRY_SIZE, &entry);
        le16_put(value + HEADER_SIZE + i * FINGERPRINT_SIZE, fingerprint_of(entry.hash));
        earliest_ms = entry.store_time_ms < earliest_ms ? entry.store_time_ms : earliest_ms;
    }
    le64_put(value, segment);
    le64_put(value + 8, earliest_ms);
}

bool key_filter_decode(struct slice value, struct key_filter *filter)
{
    if (value.size <= HEADER_SIZE || value.size % FINGERPRINT_SIZE != 0) {
        return false;
    }
    *filter = (struct key_filter){le64_get(value.data), le64_get(value.data + 8),
                                  slice_from(value, HEADER_SIZE)};
    return true;
}

bool key_filter_admits(const struct key_filter *filter, uint64_t hash)
{
    uint8_t wanted[FINGERPRINT_SIZE];
    le16_put(wanted, fingerprint_of(hash));
    const uint8_t *first = filter->fingerprints.data;
    const uint8_t *end = first + filter->fingerprints.size;
    for (const uint8_t *at = first; (at = memchr(at, wanted[0], (size_t)(end - at))) != NULL;
         at++) {
        if ((at - first) % FINGERPRINT_SIZE == 0 && at[1] == wanted[1]) {
            return true;
        }
    }
    return false;
}

bool key_filter_describes(const struct key_filter *filter, struct slice entries)
{
    size_t count = filter->fingerprints.size / FINGERPRINT_SIZE;
    bool same = entries.size == count * KEY_ENTRY_SIZE;
    for (size_t i = 0; same && i < count; i++) {
        struct key_entry entry;
        key_entry_decode(entries.data + i * KEY_ENTRY_SIZE, &entry);
        same = entry.store_time_ms >= filter->earliest_ms &&
               fingerprint_of(entry.hash) ==
                   le16_get(filter->fingerprints.data + i * FINGERPRINT_SIZE);
    }
    return same;
}
