/* Key validation and error reporting, shared by all object stores. */
#include "common/archive/object_store.h"

#include <stdarg.h>
#include <stdio.h>

enum { SEGMENT_MAX = 200 /* A file name has 255 bytes at most. */ };

bool object_key_valid(const char *key)
{
    static const char allowed[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-";
    if (strlen(key) >= OBJECT_KEY_SIZE) {
        return false;
    }
    for (;; key++) {
        size_t size = strspn(key, allowed);
        if (size == 0 || size > SEGMENT_MAX || key[0] == '.') {
            return false;
        }
        key += size;
        if (*key != '/') {
            return *key == '\0';
        }
    }
}

enum status object_fail(struct object_call *call, enum status status, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(call->error, sizeof call->error, format, arguments);
    va_end(arguments);
    // Replace unprintable characters: parts of the text come from a server, and it goes to logs and
    // terminals.
    for (char *at = call->error; *at != '\0'; at++) {
        if (*at < ' ' || *at > '~') {
            *at = '?';
        }
    }
    return status;
}
