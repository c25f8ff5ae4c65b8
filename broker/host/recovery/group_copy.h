/* The full resync of a replica that has closed for it. Loop thread only. */
#ifndef BROKER_HOST_RECOVERY_GROUP_COPY_H
#define BROKER_HOST_RECOVERY_GROUP_COPY_H

#include "broker/host/storage/group_data.h"

struct group_host;

/* Valid when zeroed. */
struct resync {
    struct group_copy wanted; /* Set when the replica begins to close. */
    uint64_t due_ms;          /* Monotonic; the backoff after a failed resync ends then. */
    bool leftover;            /* An unfinished resync is on the disk, */
    uint64_t opened_index;    /* and this much was applied when the replica opened. */
    uv_work_t removal;
};

/* Each tick: is the replica to be closed for a copy? What it lacked may have come meanwhile. */
bool group_wants_copy(const struct group_host *host, uint64_t now);
/* Who may have a copy, and what we said: the last before the replica says no more. Until then it
 * may vote in a new term, or get from a new leader what it lacked. */
void group_remember_for_copy(struct group_host *host);
/* Replace the data of a group that was closed for it. Errors: as group_data_copy(), which see. */
WARN_UNUSED enum status group_get_copy(struct group_host *host);
/* When it was opened: is there part of a copy? Each tick: remove it if it is of no use. */
void group_look_for_copy(struct group_host *host);
void group_look_at_copy(struct group_host *host);

#endif
