/* The functions through which the state machine and other add-ons append to, delete from,
 * checkpoint, hash and close the lite queues (lite_state.h). Request handlers do not use them. */
#ifndef BROKER_FEATURES_LITE_STATE_LITE_LIFE_H
#define BROKER_FEATURES_LITE_STATE_LITE_LIFE_H

#include "broker/features/lite/state/lite_state.h"
#include "broker/machine/state_kind.h"

struct message;

void lite_close(struct machine *machine);

/* Appends an entry to a lite queue. A queue that does not exist yet is created, starting at offset
 * `first`. */
void lite_append(struct machine *machine, struct lite_place place, const struct lite_entry *entry,
                 int64_t first);
void lite_delete_topic(struct machine *machine, struct topic *deleted);
void lite_delete_group(struct machine *machine, const struct operation *deletion);
void lite_delete_cursors(struct machine *machine, struct slice group);

/* The checkpoint and the hash cover only the lite state that is kept in memory, not the paged
 * rows. */
void lite_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t lite_hash(const struct machine *machine);

/* --- LMQs (lmq_feeds.h) ------------------------------------------------------------------- */

/* Returns the `feed` value for a new LMQ entry of this topic: the topic's id, or 0 below feature
 * level 4. */
uint64_t lmq_feed_for(struct machine *machine, struct topic *topic);
void lmq_delete_topic(struct machine *machine, struct topic *deleted);
void lmq_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t lmq_hash(const struct machine *machine);

remains_cb lite_remains, lmq_remains;

#endif
