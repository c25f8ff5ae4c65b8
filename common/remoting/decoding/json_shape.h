/* Measures JSON text, strict or in fastjson's dialect, so that limits can be checked before a
 * parser builds its tree. One pass, without allocation. Pure; any thread. */
#ifndef COMMON_REMOTING_DECODING_JSON_SHAPE_H
#define COMMON_REMOTING_DECODING_JSON_SHAPE_H

#include "common/base/buf.h"

struct json_shape {
    /* An upper bound on the values that a parser would create, even for text that it rejects. */
    size_t values;
    size_t depth;   /* The deepest nesting of objects and arrays. */
    size_t members; /* The member count of the largest object in the outer 64 levels. */
};

struct json_shape json_shape_of(struct slice text);

/* Append the text without the members that begin with one of `starts`, a NULL-terminated list. Each
 * start is a quoted key and a colon, followed by either a whole value or the opening bracket of a
 * flat array. */
void json_prune(struct slice text, const char *const *starts, struct buf *out);

#endif
