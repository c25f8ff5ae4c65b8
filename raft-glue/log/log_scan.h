/* Reading segment files during recovery (log_recovery.c). Blocking. Errors: STATUS_CORRUPT or
 * STATUS_IO, with a sentence in *scan->error. */
#ifndef RAFT_GLUE_LOG_LOG_SCAN_H
#define RAFT_GLUE_LOG_LOG_SCAN_H

#include "raft-glue/log/log_window.h"
#include "raft-glue/log/segment_file.h"
#include "raft-glue/log/segment_log_internal.h"

/* A segment's head is its own header plus the header of its first frame. */
enum { HEAD_SIZE = SEGMENT_HEADER_SIZE + LOG_FRAME_HEADER_SIZE };

struct number_list {
    uint64_t *numbers;
    size_t count;
    size_t capacity;
};

struct scan {
    struct segment_log *log;
    char **error;
    struct number_list segments;
    struct number_list summaries;
    uint64_t number;          // The number of the segment that is being scanned.
    uint8_t head[HEAD_SIZE];  // The first bytes of the current segment.
    struct log_window window; // Reads the whole current segment, after scan_open_segment().
    uint64_t position;        // The log position at which the next frame is expected.
    uint64_t last_term;
    bool last_repaired; // The last accepted frame has a header that a repair rewrote.
    uint64_t mark;      // The highest durable_mark (log_frame.h) of the accepted frames.
};

/* What a segment contains after a given offset. */
struct behind {
    // The highest durable_mark of frames that lie at the position they state; 0 if there are none.
    uint64_t mark;
    uint64_t stray_mark; // The highest durable_mark of any frame, even a misplaced one.
    // The index of the last frame that lies at the position it states; 0 if there is none.
    uint64_t last_index;
    bool old_frames;   // The file was recycled, and still has frames of an earlier segment.
    uint64_t data;     // The offset of the first nonzero word; 0 if there is none.
    uint64_t data_end; // The offset just past the last nonzero word; 0 if there is none.
};

/* Sets *scan->error to say that the log is corrupt at `position`. Returns STATUS_CORRUPT. */
enum status scan_refuse(struct scan *scan, const char *what, uint64_t position);

/* Sets *scan->error to "cannot `what`", unless it is set already. Returns `status`. */
enum status scan_fail(struct scan *scan, enum status status, const char *what);

/* Open the segment scan->number. */
enum status scan_open_segment(struct scan *scan);

/* Gets bytes of the segment from `offset` on: at least `need`, or whatever is left of the file. A
 * crash while the file was created can leave it shorter than a segment. */
enum status scan_look(struct scan *scan, uint64_t offset, size_t need, struct slice *out);

/* Reads a segment's first HEAD_SIZE bytes into scan->head. Bytes that a short file lacks read as
 * zeros. */
enum status scan_read_head(struct scan *scan, uint64_t number);

/* Searches the segment from `offset` to its end for frames and other data. The unused part of a
 * segment is mostly zeros, which are skipped: a frame always begins with an aligned, nonzero
 * word. */
enum status scan_look_behind(struct scan *scan, uint64_t offset, struct behind *behind);

#endif
