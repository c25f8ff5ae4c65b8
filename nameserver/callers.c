#include "nameserver/callers.h"

void callers_note(struct callers *callers, struct host address, uint64_t now_ms)
{
    struct caller *place = &callers->at[0];
    for (size_t i = 1; i < CALLERS_MAX && !host_equals(place->address, address); i++) {
        struct caller *other = &callers->at[i];
        if (host_equals(other->address, address) || other->heard_ms < place->heard_ms) {
            place = other;
        }
    }
    *place = (struct caller){address, now_ms};
}

void callers_list(const struct callers *callers, uint64_t now_ms, struct buf *out)
{
    const char *separator = "";
    for (size_t i = 0; i < CALLERS_MAX; i++) {
        const struct caller *caller = &callers->at[i];
        if (caller->address.port != 0 && now_ms - caller->heard_ms < CALLER_MEMORY_MS) {
            buf_put_text(out, separator);
            host_format(caller->address, out);
            separator = ";";
        }
    }
}
