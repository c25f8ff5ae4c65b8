/* Repairs corrupt entries while the replica runs and votes. Internal to replica_host; loop thread
 * only. */
#ifndef RAFT_GLUE_REPLICA_HOST_REPAIR_H
#define RAFT_GLUE_REPLICA_HOST_REPAIR_H

#include "raft-glue/net/repair_search.h"
#include "raft-glue/net/repair_server.h"

struct replica_host;

/* The most corrupt entries that are queued. Further ones are dropped, and found again by a later
 * read. */
enum { REPAIR_QUEUE_MAX = 64 };

enum repair_phase { REPAIR_IDLE, REPAIR_SEARCHING, REPAIR_PATCHING };

struct host_repair {
    struct repair_server server;
    uint64_t queue[REPAIR_QUEUE_MAX]; /* Indexes of corrupt entries; the first is being repaired. */
    size_t count;
    enum repair_phase phase;
    struct repair_search search;
    struct log_patch patch;
    struct block *block; /* Holds the patch's frames. */
    uint64_t patch_last; /* The index of the patch's last frame. */
    /* When the repair last made progress or logged its wait, in monotonic time. */
    uint64_t since_ms;
    uint64_t last_patched; /* The first index of the gap that was patched last. */
    unsigned patches;      /* How many times in a row the gap at `last_patched` was patched. */
    struct replica_repair_counts counts;
};

/* Queues an entry that failed verification. Ignores index 0 and duplicates. */
void host_repair_add(struct replica_host *host, uint64_t index);

/* Handles a repair request or response from another member. */
void host_repair_receive(struct replica_host *host, const struct replica_inbound *inbound);

/* Advances the repair; call it after any event. Sets host->damage_seen when only a full resync
 * helps. */
void host_repair_advance(struct replica_host *host);

/* The monotonic time at which host_repair_advance() must next be called; UINT64_MAX: never. */
uint64_t host_repair_due_ms(const struct replica_host *host);

#endif
