/* Recognizes the sends that their client has given up, and has probably repeated elsewhere. Stored
 * now, such a send would follow later messages of its key.
 *
 * A send is late if it waited for a leader and its connection has closed, or if it waited through a
 * freeze of this process, or in the client's kernel while this host was cut off. A one-way send is
 * never late: nobody repeats it. Loop thread only. */
#ifndef BROKER_CORE_REPLICATION_LATE_SENDS_H
#define BROKER_CORE_REPLICATION_LATE_SENDS_H

#include "broker/core/channel/request.h"

struct batch;

/* Times are monotonic. */
struct late_sends {
    uint64_t seen_ms;         /* When the loop was last known to run. */
    uint64_t stale_before_ms; /* What arrived earlier may have waited through a freeze. */
    uint32_t thawing_ticks;   /* Until all that waited in the sockets has been read. */
    uint64_t absent_ms;       /* When this replica was last frozen, or knew no leader. */
    uint64_t absent_channel;  /* The channels below this id were opened before then. */
    uint64_t held_through;    /* The batches up to this number have waited for a leader. */
};

void late_sends_tick(struct broker *broker);

/* Of a send that is being processed: must this replica reject it? `born_ms` is by the client's
 * clock. */
bool late_send_arrives(struct broker *broker, const struct request *request, int64_t born_ms);

/* Before a batch goes to a leader other than the one that opened it: sets `dropped` in the waiters
 * of its late sends and of their serials. Returns how many those are. */
uint32_t late_sends_mark(struct broker *broker, struct batch *batch);

#endif
