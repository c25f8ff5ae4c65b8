#include "broker/core/metadata/route_changes.h"

#include "broker/core/broker.h"

void route_changes_note(struct broker *broker, const struct name *topic, enum route_change kind)
{
    struct route_changes *changes = broker->route_changes;
    changes->topics[changes->next++ % ROUTE_CHANGES_KEPT] = *topic;
    changes->unlogged += kind == ROUTE_CHANGE_UNLOGGED;
    broker->ports->register_soon(broker->ports->context);
}

bool route_changes_since(const struct route_changes *changes, uint64_t first, struct slice *out,
                         size_t *count)
{
    ASSERT(first <= changes->next);
    *count = 0;
    if (changes->next - first > ROUTE_CHANGES_KEPT) {
        return false;
    }
    for (uint64_t number = first; number < changes->next; number++) {
        struct slice topic = name_slice(&changes->topics[number % ROUTE_CHANGES_KEPT]);
        size_t at = 0;
        while (at < *count && !slice_equals(out[at], topic)) {
            at++;
        }
        if (at == *count) {
            out[(*count)++] = topic;
        }
    }
    return true;
}
