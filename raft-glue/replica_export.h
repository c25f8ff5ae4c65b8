/* What a backup needs to copy a running replica's log: where whole frames (log_frame.h) lie, to be
 * read with replica_host_read(). Loop thread only. */
#ifndef RAFT_GLUE_REPLICA_EXPORT_H
#define RAFT_GLUE_REPLICA_EXPORT_H

#include "raft-glue/log/log_frame.h"
#include "raft-glue/log/segment_file.h"

struct replica_host;

/* Consecutive frames in one segment. */
struct replica_span {
    uint64_t first_index;
    uint64_t last_index;
    uint64_t position;
    size_t size;
};

/* Finds the longest span that begins at entry `first`, or at the log's first entry if `first` was
 * trimmed, ends at or before the applied entry `last`, and has at most size_max bytes. A span holds
 * at least one frame, whatever its size. False if there is none. */
bool replica_host_span(const struct replica_host *host, uint64_t first, uint64_t last,
                       size_t size_max, struct replica_span *span);

/* The term of an entry; 0 if the log does not have the entry. */
uint64_t replica_host_term(const struct replica_host *host, uint64_t index);

/* The log's checksum seed, which log_frame_decode() needs. */
uint32_t replica_host_seed(const struct replica_host *host);

/* The position of the first frame of the segment that begins at `start`. */
static inline uint64_t segment_first_frame(uint64_t start)
{
    return start + SEGMENT_HEADER_SIZE;
}

#endif
