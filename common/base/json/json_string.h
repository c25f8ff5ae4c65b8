/* The one JSON string escaper, for the wire, the status and the log. Pure; any thread. */
#ifndef COMMON_BASE_JSON_JSON_STRING_H
#define COMMON_BASE_JSON_JSON_STRING_H

#include "common/base/buf.h"

/* Append a string with its quotes. Bytes that are not UTF-8 become U+FFFD. Every control character
 * is escaped, so the result cannot drive a terminal. */
void json_put_string(struct buf *out, struct slice text);

#endif
