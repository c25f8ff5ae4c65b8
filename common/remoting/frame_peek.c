#include "common/remoting/frame_peek.h"

#include "common/remoting/command.h"

enum { AT_FORM = 4, DIGITS_MAX = 5 };

static int32_t json_code(struct slice header)
{
    static const char start[] = "{\"code\":";
    if (!slice_starts_with(header, start)) {
        return FRAME_CODE_UNKNOWN;
    }
    struct slice rest = slice_from(header, sizeof start - 1);
    rest = slice_starts_with(rest, " ") ? slice_from(rest, 1) : rest;
    int32_t code = 0;
    size_t i = 0;
    for (; i < rest.size && i < DIGITS_MAX && rest.data[i] >= '0' && rest.data[i] <= '9'; i++) {
        code = 10 * code + (rest.data[i] - '0');
    }
    return i > 0 ? code : FRAME_CODE_UNKNOWN;
}

bool frame_peek(struct slice *bytes, int32_t *code)
{
    size_t size = 0;
    if (bytes->size < FRAME_PREFIX_SIZE || frame_measure(bytes->data, &size) != STATUS_OK ||
        size > bytes->size) {
        return false;
    }
    struct slice rest = slice_of(bytes->data + FRAME_PREFIX_SIZE, size - FRAME_PREFIX_SIZE);
    if (bytes->data[AT_FORM] == SERIALIZE_JSON) {
        *code = json_code(rest);
    } else {
        *code = rest.size >= sizeof(uint16_t) ? be16_get(rest.data) : FRAME_CODE_UNKNOWN;
    }
    *bytes = slice_from(*bytes, size);
    return true;
}
