/* Answers other members' requests for entries that are corrupt on their disks. Serves from a
 * running log, and from one that is open only up to its own gap. Loop thread only. */
#ifndef RAFT_GLUE_NET_REPAIR_SERVER_H
#define RAFT_GLUE_NET_REPAIR_SERVER_H

#include "raft-glue/net/replica_peers.h"

/* This replica's role, which decides how much it proves that the replica lacks an entry. */
enum repair_standing {
    /* The replica lost its disk and has not caught up, so a missing entry proves nothing. */
    REPAIR_FORGETFUL,
    REPAIR_MEMBER,
    REPAIR_LEADER, /* The leader has every committed entry. */
};

/* The owner fills in every member but `reads`, and keeps the log open until `reads` is 0. */
struct repair_server {
    uv_loop_t *loop;
    struct loop_seat *seat; /* The loop's place in the loop pool; may be NULL. */
    struct segment_log *log;
    struct replica_peers *peers; /* The owner sets this to NULL when it closes. */
    /* Called when a read has ended; `corrupt` is the index of an entry that failed verification, or
     * 0. May be NULL. */
    void (*on_read)(void *context, uint64_t corrupt);
    void *context;
    unsigned reads;
};

void repair_server_handle(struct repair_server *server, const struct replica_inbound *request,
                          enum repair_standing standing);

#endif
