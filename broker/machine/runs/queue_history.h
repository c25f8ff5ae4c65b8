/* History: the messages that a queue retains outside the log, in runs (run.h).
 *
 *   offset_first        local first              packed end            offset_next
 *        |  only in packs    |  in packs and the log  |  only in the log    |
 *
 * A CUT moves the local first offset. It deletes only messages that no pack has; behind older
 * history they leave a gap, which readers step over. DISCARD moves offset_first. The runs that
 * cover a queue are paged rows, so a function that returns a status may fail as paged_get() does.
 * The numbers of queues and topics are resident. Feature level 3. Loop thread only. */
#ifndef BROKER_MACHINE_RUNS_QUEUE_HISTORY_H
#define BROKER_MACHINE_RUNS_QUEUE_HISTORY_H

#include "broker/machine/machine.h"
#include "broker/machine/runs/run.h"

/* --- Queues and topics -------------------------------------------------------------------- */

/* The first offset that the log has. */
int64_t queue_local_first(const struct queue *queue);
/* The first retained offset that no pack has. */
int64_t queue_packed_end(const struct queue *queue);

bool topic_has_history(const struct topic *topic);

/* machine_queue_read() gives one such entry for an offset in a gap. */
static inline bool index_entry_is_gap(const struct index_entry *entry)
{
    return entry->size == 0;
}

/* The offset behind that gap. */
static inline int64_t index_gap_end(const struct index_entry *entry)
{
    return (int64_t)entry->body_position;
}

/* Position and store time of a retained offset, without reading a pack. Inside a run they are those
 * of the run's first message. */
WARN_UNUSED enum status machine_queue_peek(struct machine *machine, const struct queue *queue,
                                           int64_t offset, struct index_entry *entry);
/* The position at queue_packed_end(), and the store time at offset_first, which are remembered. The
 * queue has a message there. */
WARN_UNUSED enum status machine_queue_unpacked(struct machine *machine, const struct queue *queue,
                                               uint64_t *position);
WARN_UNUSED enum status machine_queue_oldest(struct machine *machine, const struct queue *queue,
                                             uint64_t *time_ms);

/* NULL if there is none. */
const struct topic *machine_topic_by_id(const struct machine *machine, uint64_t id);
const struct queue *machine_queue_by_id(const struct machine *machine, uint64_t topic_id,
                                        int32_t queue_id);

/* Bytes that a topic takes, with deleted messages that are not yet freed. */
struct topic_usage {
    uint64_t log;   /* Of messages that became visible at feature level 3. */
    uint64_t store; /* Of blocks in packs. */
    uint64_t archive;
};
struct topic_usage topic_usage(const struct topic *topic);

/* No message of the topic was deleted from this position on, and those before are due. */
uint64_t topic_horizon(const struct topic *topic);
/* Whether an LMQ's entry without a feed may be a retained message of this topic. */
bool topic_fed_lmqs(const struct topic *topic);
/* Entries of the topic's lite queues are gone below this; for an empty name, those of the LMQs that
 * have no feed (lmq_feeds.h). */
uint64_t machine_lite_horizon(const struct machine *machine, struct slice topic);

/* Bytes of the messages in a complete segment that is not cut. */
struct segment_usage {
    uint64_t retained;
    uint64_t discarded;
};
/* STATUS_NOT_FOUND if it has messages, but from before feature level 3. */
WARN_UNUSED enum status machine_segment_usage(const struct machine *machine, uint64_t number,
                                              struct segment_usage *usage);

/* Up to max expired half messages that were active since a time, and whose bodies lie below `end`.
 * Sets what machine_held_messages() does. */
uint32_t machine_expired_messages(const struct machine *machine, uint64_t end, uint64_t since_ms,
                                  uint32_t max, struct index_entry *out);

/* --- Runs --------------------------------------------------------------------------------- */

/* The run that has an offset in [offset_first, packed end). */
WARN_UNUSED enum status machine_run_find(const struct machine *machine, const struct queue *queue,
                                         int64_t offset, struct pack_run *run);
/* The first run, also of deleted messages and topics, whose topic id, queue id and end are at least
 * those. STATUS_NOT_FOUND. */
WARN_UNUSED enum status machine_run_from(const struct machine *machine, uint64_t topic_id,
                                         int32_t queue_id, int64_t end, struct pack_run *run);
/* Are all its messages deleted? */
bool machine_run_is_dead(const struct machine *machine, const struct pack_run *run);

#endif
