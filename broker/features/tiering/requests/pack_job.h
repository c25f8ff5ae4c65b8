/* The job that writes one pack and records it in the log. Private to this folder.
 *
 * The loop only plans: other threads read the log, copy the messages, sort the keys and upload. A
 * job holds the pack, 64 bytes for each message and one window of the log in memory. It takes one
 * step per loop iteration. Any failure ends it, except a failed upload, which is retried. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_PACK_JOB_H
#define BROKER_FEATURES_TIERING_REQUESTS_PACK_JOB_H

#include "broker/features/tiering/requests/history_parts.h"
#include "broker/features/tiering/requests/readers/history_reader.h"
#include "broker/features/tiering/requests/readers/pack_names.h"

enum pack_step {
    PACK_PLAN,   /* List the messages to take from the log. */
    PACK_SORT,   /* Sort the listed messages by log position. */
    PACK_READ,   /* Read the next window of the log. */
    PACK_COPY,   /* Copy the listed messages out of the window that was read. */
    PACK_HEADS,  /* In a rewrite, list the runs of the source packs. */
    PACK_BLOCKS, /* In a rewrite, copy the runs that still have live messages. */
    PACK_SEAL,
    PACK_BEGIN,
    PACK_UPLOAD, /* Upload the pack to the archive. */
    PACK_PARTS,  /* Without an archive, send the pack through the log to every replica's store. */
    PACK_RECORD,
    PACK_DONE,
};

struct pack_job {
    struct broker *broker;
    struct pack_order order;
    uint64_t term;
    uint64_t began_ms; /* The monotonic time at which the job began. */
    uint64_t retry_ms; /* The monotonic time at which a job in WORK_IDLE continues. */
    /* Clients' writes after this log position raise the rate at which the pack's parts may be
     * logged. */
    uint64_t began_position;
    enum work_state state;
    enum pack_step step;
    enum status status; /* The job's first failure, or STATUS_OK. */
    struct pack pack;
    struct pack_builder builder;
    uint32_t messages_max;

    uint64_t began_index; /* The last applied entry when it began. */
    struct buf topics;    /* The ids of the topics to pack, in ascending order. */
    /* The planned messages of the log or, in a rewrite, the runs of the source packs. */
    struct buf items;
    size_t next; /* The next topic, item, source pack or part to handle, depending on the step. */
    int32_t queue_id;
    int64_t offset;
    uint32_t budget;
    /* The index of the first item beyond the window that was read from the log. */
    size_t window_end;
    struct buf window;
    uint64_t suspect; /* The log position of a message that failed its checksum; 0: none. */
    uint32_t proposed;

    struct store_job store_job;
    enum status store_status;
    struct position_read read;
    struct pack_wait wait;
    struct block_read block;
    struct archive_job upload;
    uint64_t first_failed_ms; /* Of its uploads; 0: none has failed. Monotonic, as the next. */
    uint64_t last_failed_ms;
    char name[PACK_NAME_SIZE];
};

/* Ends the current step with `status`, and schedules `step` as the next. */
void pack_job_continue(struct pack_job *job, enum status status, enum pack_step step);
/* Calls run() in another thread, and then continues with `step`. run() may set
 * job->store_status. */
void pack_job_offload(struct pack_job *job, void (*run)(struct store_job *job),
                      enum pack_step step);
/* Returns whether the pack can take no further message. The limit on runs applies only while no run
 * is open for the message to join. */
bool pack_job_is_full(const struct pack_job *job);
/* Returns whether `count` more messages of `size` bytes in all, the last one stored at time_ms, may
 * join the pack's open run. */
bool pack_job_run_takes(const struct pack_job *job, uint32_t count, size_t size, uint64_t time_ms);

void pack_from_log_step(struct pack_job *job);
void pack_from_packs_step(struct pack_job *job);

#endif
