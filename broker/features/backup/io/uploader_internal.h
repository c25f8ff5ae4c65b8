/* The parts of the uploader. */
#ifndef BROKER_FEATURES_BACKUP_IO_UPLOADER_INTERNAL_H
#define BROKER_FEATURES_BACKUP_IO_UPLOADER_INTERNAL_H

#include "broker/features/backup/io/inventory.h"
#include "broker/features/backup/io/pack_survey.h"
#include "broker/features/backup/io/rivals.h"
#include "broker/features/backup/io/signatures.h"
#include "broker/features/backup/io/statement.h"
#include "broker/host/group_internal.h"

enum task_state {
    TASK_IDLE,
    TASK_WORKING,   /* A job or a read is under way. */
    TASK_RECORDING, /* Its operation waits for room in a batch. */
    TASK_PROPOSED,
};

struct task;
/* Called with an idle task, and only if its writer is still the current one. */
typedef void task_step(struct task *task);
typedef enum status task_job(struct task *task, struct archive *archive, struct object_call *call);

/* A sequence of jobs and records, one at a time. A failure ends it and delays the next one. */
struct task {
    struct uploader *uploader;
    enum task_state state;
    struct archive_job job;
    task_job *run;
    task_step *next; /* After a success; may be NULL. */
    struct operation_backup record;
    uint64_t due_ms; /* Monotonic: no sequence begins before. */
    unsigned failures;
    /* As of the beginning of the sequence. Jobs read these, and never the machine. */
    struct machine_backup known;
    struct backup_place place;
    struct backup_writer writer;
};

struct sign_in {
    struct task task;
    struct rivals rivals;
    struct signature signature;
    uint64_t writer_id; /* Of this leader; 0: it has yet to take over. */
    uint64_t term;
    uint64_t cluster_id;
    bool states; /* As in its signature. */
    bool done;
};

struct log_upload {
    struct task task;
    struct replica_read read;
    struct replica_span span;
    struct buf frames;   /* Empty unless they are being read, or await a successful put. */
    uint64_t after;      /* The archived index that they continue. */
    uint64_t as_of_ms;   /* Log time at which they were all that was applied; or 0. */
    uint64_t started_ms; /* Monotonic: of the last upload that took all there was. */
    struct log_object object;
    uint64_t flush_index;      /* Up to here, entries do not wait for the interval. */
    uint64_t corrupt_position; /* Set by the job; 0: the frames are intact. */
    uint32_t seed;
};

struct checkpoint_upload {
    void *image; /* Of the store; NULL between uploads. */
    struct image_source source;
    struct checkpoint_object object;
    uint64_t size;
    bool wanted; /* The recorded one is not in the archive. */
};

/* A leader publishes statements. A follower reads them, to show that it has the same archive. */
struct statements {
    struct task task;
    struct statement latest;    /* Of this replica's last moment as an undoubted leader. */
    struct statement waiting;   /* An earlier one, until its entries are archived. */
    struct statement ready;     /* The newest whose entries are. */
    struct statement moving;    /* The job's. */
    struct statement published; /* By the current writer. */
    uint64_t due_ms;            /* Monotonic. */
    bool read_wanted;
    bool reading;
    uint64_t seen_ms; /* The time of the statement that a follower has read; 0: there was none. */
    char fault[OBJECT_ERROR_SIZE]; /* Why not. */
};

/* One object that a sweep reads back. */
struct spot_check {
    struct random random;
    uint64_t seen;                 /* Objects that it was drawn from. */
    struct object_key key;         /* Empty: there is none. */
    struct archive_range range;    /* Of a pack; size 0: all of another object. */
    char fault[OBJECT_ERROR_SIZE]; /* If set, the object is read again until it is good or gone. */
};

struct sweep {
    struct spot_check spot;        /* The job's while that runs; */
    char fault[OBJECT_ERROR_SIZE]; /* this is the loop's, and has any fault of the backup. */
    struct inventory inventory;
    struct pack_survey packs;
    bool lacks_packs;
    bool surveying;
    bool wished;  /* Somebody waits for a survey that begins from now on, */
    bool awaited; /* or for the one under way. */
    bool extra;   /* That one is out of turn, and reads no further object back. */
    struct rivals rivals;
    bool signed_in;                  /* The writer's signature is intact. */
    bool forgotten_signatures;       /* There are some to delete. */
    struct checkpoint_object anchor; /* What precedes it expires; index 0: nothing does. */
    struct buf retired;              /* struct retired_group */
    uint64_t cluster_id;
    uint64_t began_ms; /* Monotonic, as is the next. */
    uint64_t due_ms;
    uint64_t rested_ms;  /* Monotonic: no wish begins one before. */
    uint64_t checked_ms; /* Wall clock: when this writer's last complete survey began; or 0. */
    uint64_t oldest_ms;  /* The earliest time that can be restored; 0: not known. */
    uint64_t size;
};

struct uploader {
    struct group_host *host;
    struct sign_in sign_in;
    struct log_upload log;
    struct task upkeep; /* Of the next two, so that a sweep never sees half a checkpoint. */
    struct checkpoint_upload checkpoint;
    struct sweep sweep;
    struct statements statements;
    uint64_t opened_ms; /* Monotonic. */
};

/* --- task.c --- */

uint64_t uploader_now_ms(void);
/* May a sequence begin? If so, the task takes its snapshot of the state. */
bool task_begin(struct task *task);
void task_submit(struct task *task, enum archive_lane lane, task_job *run, task_step *next);
/* Proposes the operation in the name of the task's writer. */
void task_record(struct task *task, struct operation_backup record, task_step *next);
/* Ends a step that the caller began by setting TASK_WORKING. */
void task_finish(struct task *task, enum status status);
void task_tick(struct task *task);

/* --- sign_in.c --- */

/* True once this leader may upload. */
bool sign_in_tick(struct uploader *uploader);
/* Visits the lineage's signatures for rivals_note(). *forgotten: one of them is of a writer that
 * the state has forgotten. */
enum status signatures_survey(struct archive *archive, struct object_call *call, uint64_t lineage,
                              struct rivals *rivals, bool *forgotten);
/* The same with the objects that a rival may have added to what `rivals->known` records. */
enum status rivals_look(struct archive *archive, struct object_call *call,
                        const struct backup_place *place, struct rivals *rivals);
/* If there are rivals, it proposes a new lineage and returns true. */
bool leave_to_rivals(struct task *task, const struct rivals *rivals);

/* --- upload_log.c, upload_checkpoint.c, upload_statement.c, sweep.c ---
 * `active` is what sign_in_tick() returned. */

void log_upload_tick(struct uploader *uploader, bool active);
/* Verifies the frames of `object`, makes them the same on every replica, and completes its name.
 * Returns the position of the first corrupt one, or 0. Any thread. */
uint64_t log_object_verify(struct log_object *object, struct buf *frames, uint32_t seed);
void statements_tick(struct uploader *uploader, bool active);
/* What the archive will be able to state once it has that index. False unless this replica leads,
 * and is sure of that. */
bool statement_of_now(const struct uploader *uploader, struct statement *statement);
void checkpoint_upload_tick(struct uploader *uploader, bool active);
/* Unless its upload runs. It keeps files of the store from being deleted. */
void checkpoint_upload_close_image(struct uploader *uploader);
void sweep_tick(struct uploader *uploader, bool active);

/* --- sweep_retired.c --- */

/* Notes the broker groups that were retired before the restore window. */
void retired_groups_find(struct uploader *uploader);
enum status retired_groups_remove(const struct sweep *sweep, struct archive *archive,
                                  struct object_call *call);

#endif
