/* Measures JSON text, strict or of the dialect, before a parser builds its tree: one pass without
 * memory. Pure; any thread. */
#ifndef COMMON_REMOTING_DECODING_JSON_SHAPE_H
#define COMMON_REMOTING_DECODING_JSON_SHAPE_H

#include "common/base/buf.h"

struct json_shape {
    size_t values;  /* At least as many as a parser would create, also for text that it rejects. */
    size_t depth;   /* Of nested objects and arrays. */
    size_t members; /* Of the largest object in the outer 64 levels. */
};

struct json_shape json_shape_of(struct slice text);

/* Append the text without the members that begin with one of `starts`, which ends with NULL. A
 * start is a quoted key, a colon, and a whole value or the bracket of an array without nesting. */
void json_prune(struct slice text, const char *const *starts, struct buf *out);

#endif
