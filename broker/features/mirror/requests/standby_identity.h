/* The part of its own state that a standby keeps when it takes over the copy of its source's log:
 * its lineage id, its mirror state, its users, and those settings and quotas that are newer than
 * the source's. Pure. */
#ifndef BROKER_FEATURES_MIRROR_REQUESTS_STANDBY_IDENTITY_H
#define BROKER_FEATURES_MIRROR_REQUESTS_STANDBY_IDENTITY_H

#include "broker/machine/machine.h"

/* The struct owns its buffers, so another thread may use it. A zeroed struct is valid. */
struct standby_identity {
    struct buf items; /* Users, settings and quotas, encoded as in sync_wire.h. */
    size_t taken;     /* How many bytes of `items` standby_identity_put() has consumed. */
    /* An encoded entry with the last operations: the lineage id and the mirror's state. */
    struct buf tail;
};

/* Captures the identity from the standby's own state, on the state machine's thread. All members
 * get the same result in MIRROR_TAKING_OVER, which freezes that state. */
void standby_identity_capture(struct standby_identity *identity, const struct machine *own,
                              bool promoted);
void standby_identity_close(struct standby_identity *identity);

/* Appends to `entry` the next operation that adds the identity to the copied state. Returns false
 * once it has appended the last ones. */
bool standby_identity_put(struct standby_identity *identity, const struct machine *copy,
                          struct buf *entry);

/* Counts the source's users that the takeover would drop, because the standby has or has deleted a
 * user of the same name. Sets *first to one such name, borrowed from the identity. */
size_t standby_identity_conflicts(const struct standby_identity *identity,
                                  const struct machine *copy, struct slice *first);

#endif
