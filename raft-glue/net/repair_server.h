/* Answers other members' requests for entries that are corrupt on their disks. Serves from a
 * running log, and from one that is open only up to its own gap. Loop thread only. */
#ifndef RAFT_GLUE_NET_REPAIR_SERVER_H
#define RAFT_GLUE_NET_REPAIR_SERVER_H

#include "raft-glue/net/replica_peers.h"

/* What this replica's word is worth when it lacks an entry. */
enum repair_standing {
    REPAIR_FORGETFUL, /* It lost its disk and is not refilled yet. */
    REPAIR_MEMBER,
    REPAIR_LEADER, /* It has every committed entry. */
};

/* The owner fills in all but `reads`, and keeps the log open until that is 0. */
struct repair_server {
    uv_loop_t *loop;
    struct loop_seat *seat; /* May be NULL. */
    struct segment_log *log;
    struct replica_peers *peers; /* Set to NULL when closing. */
    /* A read has ended; `corrupt` is an entry that it could not verify, or 0. May be NULL. */
    void (*on_read)(void *context, uint64_t corrupt);
    void *context;
    unsigned reads;
};

void repair_server_handle(struct repair_server *server, const struct replica_inbound *request,
                          enum repair_standing standing);

#endif
