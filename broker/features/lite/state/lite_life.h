/* What the machine's frame does with its lite queues (lite_state.h). Private to broker/machine. */
#ifndef BROKER_FEATURES_LITE_STATE_LITE_LIFE_H
#define BROKER_FEATURES_LITE_STATE_LITE_LIFE_H

#include "broker/features/lite/state/lite_state.h"
#include "broker/machine/state_kind.h"

struct message;

void lite_close(struct machine *machine);

/* Appends to a queue, which begins at offset `first` if it is new. */
void lite_append(struct machine *machine, struct lite_place place, const struct lite_entry *entry,
                 int64_t first);
void lite_delete_topic(struct machine *machine, struct topic *deleted);
void lite_delete_group(struct machine *machine, const struct operation *deletion);
void lite_delete_cursors(struct machine *machine, struct slice group);

/* These two cover the resident rows. */
void lite_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t lite_hash(const struct machine *machine);

/* --- LMQs (lmq_feeds.h) ------------------------------------------------------------------- */

/* The feed of a topic's entry that is about to be appended. */
uint64_t lmq_feed_for(struct machine *machine, struct topic *topic);
void lmq_delete_topic(struct machine *machine, struct topic *deleted);
void lmq_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t lmq_hash(const struct machine *machine);

remains_cb lite_remains, lmq_remains;

#endif
