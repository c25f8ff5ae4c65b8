/* What a standby keeps of its own when it takes over the copy of its source's log: its lineage,
 * its mirror, its users, and its settings and quotas where they are the later ones. Pure.
 */
#ifndef BROKER_FEATURES_MIRROR_REQUESTS_STANDBY_IDENTITY_H
#define BROKER_FEATURES_MIRROR_REQUESTS_STANDBY_IDENTITY_H

#include "broker/machine/machine.h"

/* Owns its buffers, so another thread may use it. Valid when zeroed. */
struct standby_identity {
    struct buf items; /* As in sync_wire.h. */
    size_t taken;     /* Bytes of them that have been put. */
    struct buf tail;  /* An entry. */
};

/* Equal on all members in MIRROR_TAKING_OVER, which freezes what it reads. The machine's thread. */
void standby_identity_capture(struct standby_identity *identity, const struct machine *own,
                              bool promoted);
void standby_identity_close(struct standby_identity *identity);

/* Appends the next operation for the copy's state to an entry; false with the last ones. */
bool standby_identity_put(struct standby_identity *identity, const struct machine *copy,
                          struct buf *entry);

/* Counts the copy's users that would give way to one that the standby has or has deleted. *first is
 * a name, borrowed from the identity. */
size_t standby_identity_conflicts(const struct standby_identity *identity,
                                  const struct machine *copy, struct slice *first);

#endif
