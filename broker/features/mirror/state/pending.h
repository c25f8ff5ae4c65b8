/* What waits in a broker group, for a mirror that has this group as its source
 * (REQUEST_RAFTMQ_MIRROR_PENDING). All of it reads paged rows, so it runs within a scope
 * (store_access.h), whose status tells of a miss. Feature level 3. Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_STATE_PENDING_H
#define BROKER_FEATURES_MIRROR_STATE_PENDING_H

#include "broker/machine/machine.h"
#include "common/remoting/mirror/mirror_protocol.h"

/* An open half message or a delay, in a topic that exists. Valid until the next apply. */
struct pending_message {
    struct mirror_record record; /* Without the message. Its key is the first position. */
    const struct topic *topic;
    uint32_t size;
    uint32_t crc;
    bool parked;
};

/* False if none has this first position. */
bool machine_pending_find(const struct machine *machine, uint64_t key, struct pending_message *out);

/* A message, and where a listing meets it: at its first position, or at a relocated body's. */
struct pending_place {
    uint64_t place;
    uint64_t key;
};

/* The lowest `max` places above `after`; returns how many. It looks at all open half messages. */
uint32_t machine_pending_places(const struct machine *machine, uint64_t after, uint32_t max,
                                struct pending_place *out);

enum progress_listing {
    LIST_OFFSETS,
    LIST_UNACKNOWLEDGED, /* The same, but a group that pops stands at its lowest delivery. */
    LIST_POPPED,
};

/* Appends one page of records, and moves the cursor, which is empty at first. It is valid on this
 * replica only. STATUS_PENDING: there is another page. STATUS_STALE: the offsets that the cursor
 * names were deleted, or it is none; begin again. */
WARN_UNUSED enum status machine_list_progress(const struct machine *machine,
                                              enum progress_listing listing, struct buf *cursor,
                                              struct buf *records);

#endif
