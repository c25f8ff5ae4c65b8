/* The JSON between a standby's members and its engine: the roster of STANDBY_STATE, and the
 * decision to take over, which the engine keeps in its notes as "cutover": {"takeOver": {...}}.
 * That has the roster's "groups" and voters, and "index", "term" and "promoted". Loop thread only.
 */
#ifndef BROKER_FEATURES_MIRROR_IO_STANDBY_NOTES_H
#define BROKER_FEATURES_MIRROR_IO_STANDBY_NOTES_H

#include "raft-glue/replica_host.h"

struct group_host;

void standby_put_roster(const struct group_host *host, struct buf *out);

struct standby_decision {
    uint64_t index; /* The last entry of the source. */
    uint64_t term;
    bool promoted;
    struct buf groups; /* The caller closes it. */
    size_t member_count;
    struct replica_member members[MEMBERS_MAX];
};

/* False if the notes have none that is valid. */
WARN_UNUSED bool standby_decision_read(struct slice notes, struct standby_decision *decision);

#endif
