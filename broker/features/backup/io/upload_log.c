/* Uploads the log, one object at a time: the leader reads frames, verifies them, puts them in the
 * archive, and records the upload in the log. */
#include "broker/features/backup/io/uploader_internal.h"

#include <inttypes.h>

static struct log_upload *upload_of(struct task *task)
{
    return CONTAINER_OF(task, struct log_upload, task);
}

/* Every frame is verified, so that a flipped bit on the local disk does not reach the backup. */
uint64_t log_object_verify(struct log_object *object, struct buf *frames, uint32_t seed)
{
    uint64_t index = object->first;
    for (size_t at = 0; at < frames->size; index++) {
        struct log_frame frame;
        struct slice payload;
        struct entry_reader reader;
        if (log_frame_decode_whole(slice_from(buf_slice(frames), at), seed, &frame, &payload) !=
                STATUS_OK ||
            frame.index != index || frame.position != object->position + at) {
            return object->position + at;
        }
        if (frame.type == LOG_FRAME_COMMAND && entry_reader_init(&reader, payload) == STATUS_OK &&
            reader.time_ms > object->time_ms) {
            object->time_ms = reader.time_ms;
        }
        object->term = frame.term;
        // Clear the fields that differ between replicas, because two replicas may upload an object
        // of the same name (final_upload.c).
        frame.durable_mark = frame.previous = 0;
        log_frame_encode(&frame, seed, frames->data + at);
        at += log_frame_size(payload.size);
    }
    return 0;
}

static enum status put(struct task *task, struct archive *archive, struct object_call *call)
{
    struct log_upload *upload = upload_of(task);
    upload->corrupt_position = log_object_verify(&upload->object, &upload->frames, upload->seed);
    if (upload->corrupt_position != 0) {
        return object_fail(call, STATUS_CORRUPT,
                           "the local log is corrupt at position %" PRIu64 ", and awaits a repair",
                           upload->corrupt_position);
    }
    return archive_put(archive, call, log_key(&task->place, &upload->object).text,
                       buf_slice(&upload->frames));
}

static void after_record(struct task *task)
{
    const struct log_upload *upload = upload_of(task);
    if (upload->after != 0 && upload->object.first != upload->after + 1) {
        log_error(&task->uploader->host->log, "the backup has a gap",
                  "entries=%" PRIu64 "-%" PRIu64 " were trimmed before their upload; no time "
                  "between them and the next checkpoint can be restored",
                  upload->after + 1, upload->object.first - 1);
    }
    // Begin the next upload at once, so that a backlog does not wait for the next tick.
    log_upload_tick(task->uploader, task->uploader->sign_in.done);
}

static void after_put(struct task *task)
{
    struct log_upload *upload = upload_of(task);
    const struct log_object *object = &upload->object;
    task->uploader->sweep.size += upload->frames.size;
    buf_close(&upload->frames);
    task_record(task,
                (struct operation_backup){
                    .action = BACKUP_LOG,
                    .after = upload->after,
                    .first_index = object->first,
                    .first_position = object->position,
                    .index = object->last,
                    .position = object->position + upload->span.size,
                    .time_ms = upload->as_of_ms != 0 ? upload->as_of_ms : object->time_ms,
                },
                after_record);
}

static void after_read(struct task *task)
{
    upload_of(task)->object.writer = task->writer;
    task_submit(task, ARCHIVE_LANE_LOG, put, after_put);
}

static void on_read(struct replica_read *read, enum status status)
{
    struct log_upload *upload = read->context;
    if (status == STATUS_IO || status == STATUS_CORRUPT) {
        upload->corrupt_position = read->position;
    }
    task_finish(&upload->task, status);
}

static bool is_due(const struct log_upload *upload, uint64_t applied)
{
    const struct machine_backup *known = &upload->task.known;
    uint64_t interval_ms = upload->task.uploader->host->settings->archive.interval_ms;
    if (upload->span.last_index < applied || known->index < known->checkpoint_index) {
        // Upload at once if the object is full, or if an archived checkpoint is unusable without
        // these entries.
        return true;
    }
    return known->changed_index > known->index &&
           (upload->started_ms == 0 || known->index < upload->flush_index ||
            uploader_now_ms() - upload->started_ms >= interval_ms);
}

static void start(struct log_upload *upload)
{
    struct task *task = &upload->task;
    struct group_host *host = task->uploader->host;
    uint64_t applied = machine_applied_index(host->machine);
    if (!replica_host_span(host->replica, task->known.index + 1, applied, LOG_OBJECT_TARGET,
                           &upload->span) ||
        !is_due(upload, applied)) {
        return;
    }
    const struct replica_span *span = &upload->span;
    bool all = span->last_index == applied;
    upload->started_ms = all ? uploader_now_ms() : upload->started_ms;
    upload->as_of_ms = all ? broker_now_ms(&host->broker) : 0;
    upload->after = task->known.index;
    upload->seed = replica_host_seed(host->replica);
    upload->object = (struct log_object){
        .first = span->first_index, .last = span->last_index, .position = span->position};
    upload->read = (struct replica_read){.position = span->position,
                                         .size = span->size,
                                         .to = buf_extend(&upload->frames, span->size),
                                         .done = on_read,
                                         .context = upload};
    task->state = TASK_WORKING;
    task->next = after_read;
    replica_host_read(host->replica, &upload->read);
}

void log_upload_tick(struct uploader *uploader, bool active)
{
    struct log_upload *upload = &uploader->log;
    const struct machine_backup *backup = machine_backup(uploader->host->machine);
    if (upload->task.state != TASK_IDLE) {
        return;
    }
    // Repeat a failed upload with the same frames, and so the same name, so that an outage leaves
    // no pile of unrecorded objects.
    bool repeat = active && upload->corrupt_position == 0 && upload->after == backup->index &&
                  upload->object.writer.id == backup_current_writer(backup).id;
    if (upload->corrupt_position != 0) {
        replica_host_suspect(uploader->host->replica, upload->corrupt_position);
        upload->corrupt_position = 0;
    }
    if (!repeat && upload->frames.size > 0) {
        buf_close(&upload->frames);
        upload->started_ms = 0;
    }
    if (!active || !task_begin(&upload->task)) {
        return;
    }
    if (upload->frames.size > 0) {
        after_read(&upload->task);
    } else {
        start(upload);
    }
}
