/* How long the last few log syncs took, for comparing the replicas' disks. The time that a write's
 * size explains is left out, so that a replica that catches up does not look slow. Times are
 * monotonic milliseconds. Pure. */
#ifndef RAFT_GLUE_DISK_SYNC_HISTORY_H
#define RAFT_GLUE_DISK_SYNC_HISTORY_H

#include <stdint.h>

enum { SYNC_HISTORY_COUNT = 3 };

/* Valid when zeroed. */
struct sync_history {
    uint64_t took_ms[SYNC_HISTORY_COUNT]; /* The durations of the last syncs, newest first. */
    /* When the sync under way exceeds the time that its size explains; 0 if none is under way. */
    uint64_t overdue_ms;
};

struct sync_range {
    uint64_t shortest_ms;
    uint64_t longest_ms;
};

void sync_history_begin(struct sync_history *history, uint64_t bytes, uint64_t now_ms);
void sync_history_end(struct sync_history *history, uint64_t now_ms);
/* The shortest and longest of the last syncs. A sync under way replaces the oldest once it has
 * taken longer than that one. */
struct sync_range sync_history_range(const struct sync_history *history, uint64_t now_ms);

#endif
