/* The topics whose routes changed lately, so that a registration can list only those.
 *
 * Changes are numbered from 0 in this process. Soft state. Loop thread only. */
#ifndef BROKER_CORE_METADATA_ROUTE_CHANGES_H
#define BROKER_CORE_METADATA_ROUTE_CHANGES_H

#include "common/base/name.h"

enum { ROUTE_CHANGES_KEPT = 256 };

struct broker;

struct route_changes {
    uint64_t next;     /* The number of the next change. */
    uint64_t unlogged; /* Changes that the topics' version does not count. */
    struct name topics[ROUTE_CHANGES_KEPT];
};

enum route_change { ROUTE_CHANGE_LOGGED, ROUTE_CHANGE_UNLOGGED };

/* Note a change and ask the host to register. Copies the name. */
void route_changes_note(struct broker *broker, const struct name *topic, enum route_change kind);

/* The distinct topics of the changes from number `first` on; `out` has room for ROUTE_CHANGES_KEPT
 * and borrows until the next change. False if some of those changes are forgotten. */
bool route_changes_since(const struct route_changes *changes, uint64_t first, struct slice *out,
                         size_t *count);

#endif
