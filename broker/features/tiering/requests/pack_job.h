/* One pack on its way from an order to the log. Private to this folder.
 *
 * The loop only plans: other threads read the log, copy the messages, sort the keys and upload. A
 * job holds the pack, 64 bytes for each message and one window of the log. It takes one step per
 * loop iteration, and any failure ends it, except that of an upload. */
#ifndef BROKER_FEATURES_TIERING_REQUESTS_PACK_JOB_H
#define BROKER_FEATURES_TIERING_REQUESTS_PACK_JOB_H

#include "broker/features/tiering/requests/history_parts.h"
#include "broker/features/tiering/requests/readers/history_reader.h"
#include "broker/features/tiering/requests/readers/pack_names.h"

enum pack_step {
    PACK_PLAN,   /* From the log: list the messages, */
    PACK_SORT,   /* order them by position, */
    PACK_READ,   /* and for each window of the log, read it */
    PACK_COPY,   /* and copy them out of it. */
    PACK_HEADS,  /* From other packs: list their runs, */
    PACK_BLOCKS, /* and copy those that are alive. */
    PACK_SEAL,
    PACK_BEGIN,
    PACK_UPLOAD, /* To the archive, */
    PACK_PARTS,  /* or through the log. */
    PACK_RECORD,
    PACK_DONE,
};

struct pack_job {
    struct broker *broker;
    struct pack_order order;
    uint64_t term;
    uint64_t began_ms;       /* Monotonic, as the next. */
    uint64_t retry_ms;       /* While it is WORK_IDLE. */
    uint64_t began_position; /* Clients' writes count toward its pace from here. */
    enum work_state state;
    enum pack_step step;
    enum status status; /* The first failure. */
    struct pack pack;
    struct pack_builder builder;
    uint32_t messages_max;

    struct buf topics; /* Ids, rising. */
    struct buf items;  /* The messages of the log, or the runs of other packs. */
    size_t next;       /* Of the topics, the items or the parts, by step. */
    int32_t queue_id;
    int64_t offset;
    uint32_t budget;
    size_t window_end; /* An item. */
    struct buf window;
    uint64_t suspect; /* A position whose bytes are wrong. */
    uint32_t proposed;

    struct store_job store_job;
    enum status store_status;
    struct position_read read;
    struct pack_wait wait;
    struct block_read block;
    struct archive_job upload;
    char name[PACK_NAME_SIZE];
};

/* Ends a step, with the one that follows. */
void pack_job_continue(struct pack_job *job, enum status status, enum pack_step step);
/* Runs a step in another thread. run() sets store_status, and then `step` follows. */
void pack_job_offload(struct pack_job *job, void (*run)(struct store_job *job),
                      enum pack_step step);
/* Is it full, unless the message joins the open run? */
bool pack_job_is_full(const struct pack_job *job);
/* May so many more messages and bytes, the last of that time, join the open run? */
bool pack_job_run_takes(const struct pack_job *job, uint32_t count, size_t size, uint64_t time_ms);

void pack_from_log_step(struct pack_job *job);
void pack_from_packs_step(struct pack_job *job);

#endif
