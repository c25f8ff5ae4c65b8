/* Maintains the index of timer messages by UNIQ_KEY, through which a recall finds a timer's copies
 * (recalls.h). Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_DELAYS_TIMER_INDEX_H
#define BROKER_MACHINE_DELAYS_TIMER_INDEX_H

#include "broker/machine/machine_internal.h"

/* Indexes a recallable message as it enters the schedule. Reads no paged rows. */
void timer_index_add(struct machine *machine, const struct topic *topic,
                     const struct message *message, uint64_t position, uint64_t due_ms);
/* Indexes a delayed message from its row alone, when its bytes are not available, as at a commit.
 * Reads no paged rows. */
void timer_index_add_row(struct machine *machine, const struct delayed_row *row);
/* Stores the REVOKE operation that removed a timer due at `due_ms`, so that a repeated recall finds
 * it. */
void timer_index_note_revoked(struct machine *machine, const struct operation *revoke,
                              uint64_t due_ms);

/* Starts indexing the timers that already wait. Call just before the feature level reaches 4. */
void timer_index_begin(struct machine *machine);
/* Call before an entry's operations. Indexes some timers that predate feature level 4, and deletes
 * the partitions that have expired since the previous entry's time, `before_ms`. */
void timer_index_enter(struct machine *machine, uint64_t before_ms);
void timer_index_foresee(const struct machine *machine);

enum status timer_index_load(struct machine *machine, struct slice value);
void timer_index_checkpoint(const struct machine *machine, struct kv_batch *batch);
uint64_t timer_index_hash(const struct machine *machine);

#endif
