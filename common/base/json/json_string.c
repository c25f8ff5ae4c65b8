#include "common/base/json/json_string.h"

#include "common/base/bytes.h"
#include "common/base/utf8.h"

static bool is_plain(uint8_t byte)
{
    return byte >= 0x20 && byte < 0x7F && byte != '"' && byte != '\\';
}

/* Applies is_plain() to eight bytes at once. A byte that is not plain sets a high bit in one of the
 * terms; plain bytes neither set one nor carry. */
static bool are_plain(uint64_t word)
{
    const uint64_t ones = 0x0101010101010101U;
    uint64_t outside = word | (word + ones) | (word - ones * 0x20);
    uint64_t escaped = ((word ^ ones * '"') - ones) | ((word ^ ones * '\\') - ones);
    return ((outside | escaped) & ones * 0x80) == 0;
}

/* The number of leading bytes that need no escaping. */
static size_t plain_size(struct slice text)
{
    size_t size = 0;
    while (text.size - size >= sizeof(uint64_t) && are_plain(le64_get(text.data + size))) {
        size += sizeof(uint64_t);
    }
    while (size < text.size && is_plain(text.data[size])) {
        size++;
    }
    return size;
}

/* Appends the first character, escaped or re-encoded as needed, and returns the text after it. */
static struct slice put_special(struct buf *out, struct slice rest)
{
    static const char hex[] = "0123456789abcdef";
    uint32_t point = utf8_next(&rest);
    if (point == '"' || point == '\\') {
        const uint8_t escape[] = {'\\', (uint8_t)point};
        buf_put(out, escape, sizeof escape);
    } else if (point < 0xA0) {
        const uint8_t escape[] = {
            '\\', 'u', '0', '0', (uint8_t)hex[point >> 4], (uint8_t)hex[point & 15]};
        buf_put(out, escape, sizeof escape);
    } else {
        uint8_t bytes[UTF8_SIZE_MAX];
        buf_put(out, bytes, utf8_put(point, bytes));
    }
    return rest;
}

void json_put_string(struct buf *out, struct slice text)
{
    struct slice rest = text;
    buf_put_u8(out, '"');
    while (rest.size > 0) {
        size_t plain = plain_size(rest);
        buf_put(out, rest.data, plain);
        rest = slice_from(rest, plain);
        if (rest.size > 0) {
            rest = put_special(out, rest);
        }
    }
    buf_put_u8(out, '"');
}
