/* What the machine's frame does with its lite queues (lite.h). Private to broker/machine. */
#ifndef BROKER_FEATURES_LITE_STATE_LITE_LIFE_H
#define BROKER_FEATURES_LITE_STATE_LITE_LIFE_H

#include "broker/features/lite/state/lite.h"

struct message;

struct lite_state *lite_open(void);
void lite_close(struct machine *machine);

/* Appends to a queue, which begins at offset `first` if it is new. */
void lite_append(struct machine *machine, struct lite_place place, const struct lite_entry *entry,
                 int64_t first);
void lite_delete_topic(struct machine *machine, struct topic *deleted);
void lite_delete_group(struct machine *machine, const struct operation *deletion);
/* Whether deleting a consumer group's offsets is recorded for the lite queues too. */
bool lite_has_cursors(const struct machine *machine);
void lite_delete_cursors(struct machine *machine, struct slice group);

/* These cover the resident rows. */
enum status lite_load(struct machine *machine, struct slice key, struct slice value);
void lite_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t lite_hash(const struct machine *machine);

/* --- LMQs (lmq_feeds.h) ------------------------------------------------------------------- */

/* The feed of a topic's entry that is about to be appended. */
uint64_t lmq_feed_for(struct machine *machine, struct topic *topic);
/* The life of a delayed message at `position`, if it names LMQs. It fires into `offset`. */
void lmq_delayed_add(struct machine *machine, const struct topic *topic,
                     const struct message *message, uint64_t position);
void lmq_delayed_foresee(const struct machine *machine, uint64_t topic_id, uint64_t position);
void lmq_delayed_fire(struct machine *machine, const struct queue *queue, int64_t offset,
                      uint64_t position);
void lmq_delayed_remove(struct machine *machine, uint64_t topic_id, uint64_t position);
void lmq_delete_topic(struct machine *machine, struct topic *deleted);
enum status lmq_feed_load(struct machine *machine, struct slice key, struct slice value);
void lmq_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t lmq_hash(const struct machine *machine);

#endif
