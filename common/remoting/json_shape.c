#include "common/remoting/json_shape.h"

enum { LEVELS = 64 };

/* Returns the place of the closing quote, or one at or beyond the end. */
static size_t skip_string(struct slice text, size_t at)
{
    uint8_t quote = text.data[at++];
    while (at < text.size && text.data[at] != quote) {
        at += text.data[at] == '\\' ? 2 : 1;
    }
    return at;
}

struct json_shape json_shape_of(struct slice text)
{
    // Each value but the outermost follows an opening bracket or a comma.
    struct json_shape shape = {.values = 1};
    size_t depth = 0;
    size_t members[LEVELS] = {0}; // Of what is open at each depth, from 1 on.
    for (size_t at = 0; at < text.size; at++) {
        uint8_t byte = text.data[at];
        if (byte == '"' || byte == '\'') {
            at = skip_string(text, at);
        } else if (byte == ',') {
            shape.values++;
        } else if (byte == ':' && depth > 0 && depth <= LEVELS) {
            size_t count = ++members[depth - 1];
            shape.members = count > shape.members ? count : shape.members;
        } else if (byte == '{' || byte == '[') {
            bool empty =
                at + 1 < text.size && (text.data[at + 1] == '}' || text.data[at + 1] == ']');
            shape.values += !empty;
            if (depth < LEVELS) {
                members[depth] = 0;
            }
            depth++;
            shape.depth = depth > shape.depth ? depth : shape.depth;
        } else if ((byte == '}' || byte == ']') && depth > 0) {
            depth--;
        }
    }
    return shape;
}
