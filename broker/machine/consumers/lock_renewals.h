/* When each queue lock was last taken or renewed, as far as this replica knows. That includes the
 * renewals that it granted as leader without logging them, so apply never reads it. Times are the
 * log's, in milliseconds. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_LOCK_RENEWALS_H
#define BROKER_MACHINE_CONSUMERS_LOCK_RENEWALS_H

#include "broker/machine/machine.h"

/* The lock must exist. */
void lock_note_renewal(struct machine *machine, struct slice group, struct slice topic,
                       int32_t queue_id, uint64_t now_ms);

/* Keep and return the highest id of a channel over which the lock was asked for; 0 if none was
 * noted. The lock must exist. */
void lock_note_channel(struct machine *machine, struct slice group, struct slice topic,
                       int32_t queue_id, uint64_t channel_id);
uint64_t lock_channel(const struct machine *machine, struct slice group, struct slice topic,
                      int32_t queue_id);

/* `release` ends one lock, unless a logged renewal comes before it. Return false to stop. */
typedef bool lapsed_lock_cb(void *context, const struct operation_lock *release);

/* Visits the locks without a renewal after `time_ms`, the least recently renewed first. */
void locks_visit_lapsed(const struct machine *machine, uint64_t time_ms, lapsed_lock_cb *visit,
                        void *context);

#endif
