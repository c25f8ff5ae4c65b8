#include "common/base/json_string.h"

#include "common/base/utf8.h"

/* One character that cannot simply be copied; returns what follows it. */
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
        size_t plain = 0;
        while (plain < rest.size && rest.data[plain] >= 0x20 && rest.data[plain] < 0x7F &&
               rest.data[plain] != '"' && rest.data[plain] != '\\') {
            plain++;
        }
        buf_put(out, rest.data, plain);
        rest = slice_from(rest, plain);
        if (rest.size > 0) {
            rest = put_special(out, rest);
        }
    }
    buf_put_u8(out, '"');
}
