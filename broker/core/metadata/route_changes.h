/* The topics whose routes changed lately, so that a registration can list only those.
 *
 * Changes are numbered from 0 in this process. Soft state. Loop thread only. */
#ifndef BROKER_CORE_METADATA_ROUTE_CHANGES_H
#define BROKER_CORE_METADATA_ROUTE_CHANGES_H

#include "common/base/limits.h"
#include "common/base/name.h"

/* A longer list of changes makes the leader register all topics. With a sixteenth of TOPICS_MAX,
 * that is never more than 16 topics for each change. */
enum { ROUTE_CHANGES_KEPT = LIMITS_PICK(TOPICS_MAX / 16, 256) };

struct broker;

struct route_changes {
    uint64_t next; /* The number of the next change. */
    /* The number of route changes that are not in the log, and so are not counted by the topic
     * table's version. */
    uint64_t unlogged;
    char *topics[ROUTE_CHANGES_KEPT]; /* Owned; NULL until used. */
};

void route_changes_free(struct route_changes *changes);

enum route_change { ROUTE_CHANGE_LOGGED, ROUTE_CHANGE_UNLOGGED };

/* Notes that the topic's route has changed, and asks the host to register with the nameservers.
 * Copies the name. */
void route_changes_note(struct broker *broker, const struct name *topic, enum route_change kind);

/* Lists the distinct topics of the changes from number `first` on. `out` must hold
 * ROUTE_CHANGES_KEPT names, which are borrowed until the next change. Returns false if some of
 * those changes are no longer kept. */
bool route_changes_since(const struct route_changes *changes, uint64_t first, struct slice *out,
                         size_t *count);

#endif
