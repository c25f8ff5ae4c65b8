/* Converts between packed entries and the columns in which a page stores them (page_columns.h). */
#include "broker/machine/queues/page_columns.h"

#include "broker/machine/state/rows.h"
#include "common/base/bytes.h"

enum {
    FIELDS_MAX = 25,
    COLUMN_HEADER_SIZE = 1 + 8,
    PADDING_SIZE = 7,
};

enum field_type {
    FIELD_8,
    FIELD_32,
    FIELD_64,
    FIELD_BEHIND, /* 64 bits, stored as the preceding field minus this one. */
};

struct field {
    size_t at;
    enum field_type type;
};

static const struct layout {
    size_t size;
    size_t field_count;
    struct field fields[FIELDS_MAX];
} layouts[] = {
    [PAGE_OF_QUEUE] = {INDEX_ENTRY_SIZE,
                       6,
                       {{0, FIELD_64},
                        {8, FIELD_BEHIND},
                        {16, FIELD_32},
                        {20, FIELD_32},
                        {24, FIELD_64},
                        {32, FIELD_32}}},
    [PAGE_OF_KEYS] = {KEY_ENTRY_SIZE,
                      6,
                      {{0, FIELD_64},
                       {8, FIELD_64},
                       {16, FIELD_BEHIND},
                       {24, FIELD_64},
                       {32, FIELD_32},
                       {36, FIELD_32}}},
    [PAGE_OF_OUTCOMES] = {EXTENDED_OUTCOME_SIZE,
                          FIELDS_MAX,
                          {{0, FIELD_64},   {8, FIELD_64},   {16, FIELD_32},  {20, FIELD_32},
                           {24, FIELD_32},  {28, FIELD_64},  {36, FIELD_64},  {44, FIELD_64},
                           {52, FIELD_32},  {56, FIELD_32},  {60, FIELD_32},  {64, FIELD_64},
                           {72, FIELD_64},  {80, FIELD_64},  {88, FIELD_64},  {96, FIELD_64},
                           {104, FIELD_64}, {112, FIELD_64}, {120, FIELD_64}, {128, FIELD_32},
                           {132, FIELD_64}, {140, FIELD_64}, {148, FIELD_64}, {156, FIELD_64},
                           {164, FIELD_8}}},
};

static uint64_t field_get(const uint8_t *at, enum field_type type)
{
    if (type == FIELD_8) {
        return *at;
    }
    if (type == FIELD_32) {
        return le32_get(at);
    }
    return type == FIELD_64 ? le64_get(at) : le64_get(at - 8) - le64_get(at);
}

static void field_put(uint8_t *at, enum field_type type, uint64_t value)
{
    if (type == FIELD_8) {
        *at = (uint8_t)value;
    } else if (type == FIELD_32) {
        le32_put(at, (uint32_t)value);
    } else {
        le64_put(at, type == FIELD_64 ? value : le64_get(at - 8) - value);
    }
}

/* Finds a field's lowest value among the entries, and returns how many bytes the differences from
 * that value need. */
static size_t column_width(struct slice entries, size_t step, struct field field, uint64_t *least)
{
    uint64_t low = UINT64_MAX;
    uint64_t high = 0;
    for (size_t at = field.at; at < entries.size; at += step) {
        uint64_t value = field_get(entries.data + at, field.type);
        low = value < low ? value : low;
        high = value > high ? value : high;
    }
    size_t width = field.at == 0;
    while (width < 8 && (high - low) >> (8 * width) != 0) {
        width++;
    }
    *least = low;
    return width;
}

void page_columns_encode(enum page_kind kind, struct slice entries, struct buf *out)
{
    const size_t step = layouts[kind].size;
    const size_t fields = layouts[kind].field_count;
    size_t count = entries.size / step;
    ASSERT(count > 0 && entries.size % step == 0);
    size_t start = out->size;
    uint8_t *header = buf_extend(out, fields * (COLUMN_HEADER_SIZE + count * 8) + PADDING_SIZE);
    uint8_t *to = header + fields * COLUMN_HEADER_SIZE;
    for (size_t i = 0; i < fields; i++) {
        const struct field field = layouts[kind].fields[i];
        uint64_t least;
        size_t width = column_width(entries, step, field, &least);
        header[i * COLUMN_HEADER_SIZE] = (uint8_t)width;
        le64_put(header + i * COLUMN_HEADER_SIZE + 1, least);
        for (size_t at = field.at; width > 0 && at < entries.size; at += step, to += width) {
            le64_put(to, field_get(entries.data + at, field.type) - least);
        }
    }
    memset(to, 0, PADDING_SIZE);
    out->size = start + (size_t)(to - header) + PADDING_SIZE;
}

/* Returns the number of entries in a stored value, or 0 if it is malformed. */
static size_t count_of(struct slice value, size_t header_size)
{
    if (value.size < header_size + PADDING_SIZE || value.data[0] == 0) {
        return 0;
    }
    size_t entry_size = 0;
    for (size_t at = 0; at < header_size; at += COLUMN_HEADER_SIZE) {
        if (value.data[at] > 8) {
            return 0;
        }
        entry_size += value.data[at];
    }
    size_t size = value.size - header_size - PADDING_SIZE;
    ASSERT(entry_size > 0);
    return size % entry_size == 0 ? size / entry_size : 0;
}

bool page_columns_decode(enum page_kind kind, struct slice value, struct buf *out)
{
    const size_t step = layouts[kind].size;
    const size_t fields = layouts[kind].field_count;
    const size_t header_size = fields * COLUMN_HEADER_SIZE;
    size_t size = count_of(value, header_size) * step;
    if (size == 0) {
        return false;
    }
    uint8_t *entries = buf_extend(out, size);
    const uint8_t *from = value.data + header_size;
    for (size_t i = 0; i < fields; i++) {
        const struct field field = layouts[kind].fields[i];
        size_t width = value.data[i * COLUMN_HEADER_SIZE];
        uint64_t least = le64_get(value.data + i * COLUMN_HEADER_SIZE + 1);
        uint64_t mask = width == 0 ? 0 : UINT64_MAX >> (64 - 8 * width);
        for (size_t at = field.at; at < size; at += step, from += width) {
            field_put(entries + at, field.type, least + (width == 0 ? 0 : le64_get(from) & mask));
        }
    }
    return true;
}
