/* History (queue_history.h) as the other parts of the machine see it. Private to broker/machine. */
#ifndef BROKER_MACHINE_RUNS_HISTORY_TABLE_H
#define BROKER_MACHINE_RUNS_HISTORY_TABLE_H

#include "broker/machine/runs/queue_history.h"
#include "broker/machine/state/keys.h"

/* A number of an index entry that is remembered. Neither stored nor hashed. */
struct queue_memo {
    int64_t offset_after; /* The entry's offset + 1; 0: none. */
    uint64_t value;
};

struct queue_history {
    int64_t local; /* Both count only if they are above offset_first. */
    int64_t packed;
    struct queue_memo unpacked;
    struct queue_memo oldest;
};

struct topic_history {
    uint64_t topic_id;
    struct topic_usage usage;
    uint64_t newest_size; /* Of usage.log, in the newest segment. */
    uint64_t horizon;
    uint64_t import_end; /* Of imports.h, from feature level 5 on. */
    uint64_t import_ms;
    bool feeds_lmq; /* It did before feature level 4. */
    struct list dirty;
    struct list growing; /* Linked while newest_size is not 0. */
    uint32_t queue_count;
    struct queue_history *queues;
};

struct history_state {
    uint64_t lmq_horizon; /* See machine_lite_horizon(). */
    uint64_t discards;    /* Changes whenever a run may have lost its last message. Not stored. */
    struct list dirty;    /* struct topic_history.dirty */
    struct list growing;  /* struct topic_history.growing */
};

/* The kinds of rows in KEY_PACK_STATE. */
enum pack_state_row { HISTORY_ROW_HEAD, HISTORY_ROW_PACK, HISTORY_ROW_TOPIC, HISTORY_ROW_QUEUE };

enum { USAGE_ITEM_SIZE = 16 };

/* --- run_rows.c --------------------------------------------------------------------------- */

struct key key_pack_run(uint64_t topic_id, int32_t queue_id, int64_t end);
struct key key_segment_usage(uint64_t segment);
struct key key_history_row(enum pack_state_row kind, uint64_t id);
void run_put(struct machine *machine, const struct pack_run *run);
/* Errors as paged_get(). */
WARN_UNUSED enum status run_get(const struct machine *machine, struct slice key,
                                struct pack_run *run);
WARN_UNUSED enum status run_row_decode(const struct machine *machine, struct slice value,
                                       struct pack_run *run);

/* --- topic_history.c ---------------------------------------------------------------------- */

/* Both make it if there is none; the first also marks it as changed. */
struct topic_history *topic_history_change(struct machine *machine, struct topic *topic);
struct queue_history *queue_history_of(const struct queue *queue);
/* After a change of local or packed. */
void queue_history_write(struct machine *machine, const struct queue *queue);
/* Messages of the topic below this position are being deleted. */
void topic_horizon_raise(struct machine *machine, struct topic *topic, uint64_t position);
/* Below this, no such entry is retained by any topic; UINT64_MAX if none is at all. */
uint64_t topics_lmq_horizon(const struct machine *machine);
/* From feature level 4 on, the LMQs' horizon is that. */
void lmq_horizon_renew(struct machine *machine);
void topic_usage_grow(struct machine *machine, struct topic *topic, uint64_t size);
/* The newest segment is complete. */
void segment_usage_write(struct machine *machine, uint64_t number);
void topic_history_delete(struct machine *machine, struct topic *topic);
void topic_history_free(struct topic *topic);
enum status topic_history_load(struct machine *machine, struct topic *topic, struct slice value);
enum status queue_history_load(struct queue *queue, struct slice value);
void topic_histories_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t topic_history_hash(const struct topic *topic);

/* --- queues/machine_queue_history.c ------------------------------------------------------- */

/* machine_queue_read() below the local first offset: up to the end of one run. */
WARN_UNUSED enum status queue_history_read(struct machine *machine, const struct queue *queue,
                                           int64_t offset, uint32_t max,
                                           struct index_entry *entries, uint32_t *count);

/* --- retention/history_trim.c ------------------------------------------------------------- */

/* A CUT takes the segment in which the queue reached `end`. Returns how many messages are lost. */
uint64_t queue_trim(struct machine *machine, struct queue *queue, int64_t end, uint64_t segment);
void segment_usage_cut(struct machine *machine, uint64_t number);

/* At the rise to level 3: no reserve.time of an earlier release may shorten retention. */
void topics_mark_ignored_retention(struct machine *machine);

#endif
