/* How apply records losses (losses.h). An operation notes what it deletes, and then calls
 * losses_settle(). Nothing is noted below feature level 7, or with NO_LOSS. Private to
 * broker/machine. */
#ifndef BROKER_MACHINE_CONSUMERS_LOSS_TABLE_H
#define BROKER_MACHINE_CONSUMERS_LOSS_TABLE_H

#include "broker/machine/consumers/losses.h"
#include "broker/machine/consumers/subscriptions.h"

/* Valid when zeroed. */
struct loss_table {
    struct map records;
    size_t counts[WORK_KINDS]; /* Of the records. */
    uint64_t totals[WORK_KINDS];
    uint64_t dirty_index; /* Of the first change that no checkpoint has; 0: none. */
    /* These two are empty between operations. */
    struct map noted;  /* struct loss */
    struct buf ranges; /* The deleted ranges of queues, whose readers are yet to be examined. */
};

/* --- loss_ranges.c ------------------------------------------------------------------------ */

/* Call before the queue's messages in [from, to) are deleted. */
void losses_note_range(struct machine *machine, const struct queue *queue, int64_t from, int64_t to,
                       struct eviction eviction);
void losses_settle(struct machine *machine);

/* --- losses.c ----------------------------------------------------------------------------- */

/* Copies the owner's names. */
void losses_note(struct machine *machine, const struct work_owner *owner, struct eviction eviction,
                 uint64_t count);
/* The same for a reader of a topic's queues, unless the operator knows of its absence. */
void losses_note_reader(struct machine *machine, const struct work_owner *owner,
                        struct eviction eviction, uint64_t count);
/* Adds to the owner's record at once. */
void losses_record_missed(struct machine *machine, const struct work_owner *owner,
                          const struct missed *missed);
/* The last step of losses_settle(). */
void losses_record_noted(struct machine *machine);
enum status loss_load(struct machine *machine, struct slice key, struct slice value);
void losses_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t losses_hash(const struct machine *machine);
void losses_close(struct machine *machine);

#endif
