/* Writes a peer's frames over corrupt ones. Intact bytes are rewritten with the same values, so a
 * crash in the middle makes nothing worse. */
#include "raft-glue/log/log_repair.h"

#include "raft-glue/log/segment_file.h"
#include "raft-glue/log/segment_log_internal.h"

#include <stdlib.h>

static bool same_entry(const struct log_frame *a, const struct log_frame *b)
{
    return a->index == b->index && a->term == b->term && a->position == b->position &&
           a->payload_size == b->payload_size && a->payload_crc == b->payload_crc &&
           a->type == b->type;
}

/* Copies the patch's frames into `ours`, the bytes read from this replica's disk. Frame headers
 * that are intact in `ours` are kept. */
static void merge_frames(struct log_patch *patch, uint32_t seed, uint8_t *ours)
{
    for (size_t at = 0; at < patch->frames.size;) {
        struct log_frame frame;
        struct log_frame own;
        ASSERT(log_frame_decode(slice_from(patch->frames, at), seed, &frame) == STATUS_OK);
        bool intact =
            log_frame_decode(slice_of(ours + at, LOG_FRAME_HEADER_SIZE), seed, &own) == STATUS_OK &&
            same_entry(&own, &frame);
        if (!intact) {
            frame.durable_mark = LOG_FRAME_REPAIRED;
            log_frame_encode(&frame, seed, ours + at);
        }
        at += LOG_FRAME_HEADER_SIZE;
        size_t size = log_frame_size(frame.payload_size) - LOG_FRAME_HEADER_SIZE;
        if (!intact || memcmp(ours + at, patch->frames.data + at, size) != 0) {
            memcpy(ours + at, patch->frames.data + at, size);
            patch->rewritten++;
            patch->last_rewritten = frame.index;
        }
        at += size;
    }
}

/* Rebuilds the segment header at the start of `ours` from the segment's first frame, which follows
 * it. */
static void rebuild_header(const struct log_writer *writer, const struct log_patch *patch,
                           uint8_t *ours)
{
    struct log_frame first;
    struct slice bytes = slice_of(ours + SEGMENT_HEADER_SIZE, LOG_FRAME_HEADER_SIZE);
    ASSERT(log_frame_decode(bytes, (uint32_t)writer->group, &first) == STATUS_OK);
    const struct segment_header header = {
        .group = writer->group,
        .number = patch->position / writer->segment_size,
        .first_index = first.index,
        .previous_term = patch->previous_term,
        .previous = first.previous,
        .segment_size = writer->segment_size,
        .version = SEGMENT_VERSION,
    };
    segment_header_encode(&header, ours);
}

static enum status open_or_create(const struct log_writer *writer, uint64_t number,
                                  struct file **file)
{
    char name[DIRECTORY_NAME_MAX];
    segment_name_format(number, name);
    enum status status = directory_open(writer->directory, name, file);
    if (status != STATUS_NOT_FOUND) {
        return status;
    }
    status = directory_create(writer->directory, name, writer->segment_size, file);
    return status == STATUS_OK ? directory_sync_names(writer->directory) : status;
}

static enum status patch_file(const struct log_writer *writer, struct file *file,
                              struct log_patch *patch)
{
    uint64_t offset = patch->position % writer->segment_size;
    size_t head = offset == SEGMENT_HEADER_SIZE ? SEGMENT_HEADER_SIZE : 0;
    size_t size = head + patch->frames.size;
    uint8_t *ours = mem_zalloc(size);
    enum status status = directory_read(writer->directory, file, offset - head, ours, size);
    // STATUS_NOT_FOUND means that the file has lost its end, which the patch restores.
    if (status == STATUS_OK || status == STATUS_NOT_FOUND) {
        merge_frames(patch, (uint32_t)writer->group, ours + head);
        if (head != 0) {
            rebuild_header(writer, patch, ours);
        }
        const struct iovec part = {.iov_base = ours, .iov_len = size};
        status = directory_write(writer->directory, file, offset - head, &part, 1);
    }
    free(ours);
    return status == STATUS_OK ? directory_sync(writer->directory, file) : status;
}

enum status log_writer_patch(struct log_writer *writer, struct log_patch *patch)
{
    struct file *file = NULL;
    enum status status = open_or_create(writer, patch->position / writer->segment_size, &file);
    if (status == STATUS_OK) {
        status = patch_file(writer, file, patch);
    }
    directory_close_file(writer->directory, file);
    return status;
}

void segment_log_patch(struct segment_log *log, struct log_patch *patch)
{
    ASSERT(log->patch == NULL);
    patch->status = STATUS_PENDING;
    log->patch = patch;
}

void log_cancel_patch(struct segment_log *log)
{
    if (log->patch != NULL) {
        log->patch->status = STATUS_CANCELED;
        log->patch = NULL;
    }
}
