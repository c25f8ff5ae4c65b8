/* The index of timers by key that recalls.h reads. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_DELAYS_TIMER_INDEX_H
#define BROKER_MACHINE_DELAYS_TIMER_INDEX_H

#include "broker/machine/machine_internal.h"

/* A recallable message enters the schedule. Reads nothing, as the next. */
void timer_index_add(struct machine *machine, const struct topic *topic,
                     const struct message *message, uint64_t position, uint64_t due_ms);
/* The same without the message at hand, as for a commit. */
void timer_index_add_row(struct machine *machine, const struct delayed_row *row);
/* This operation has removed a message that was due then. */
void timer_index_note_revoked(struct machine *machine, const struct operation *revoke,
                              uint64_t due_ms);

/* The feature level is about to reach 4. */
void timer_index_begin(struct machine *machine);
/* Before an entry's operations: indexes some older timers, and deletes what has been over since the
 * clock showed before_ms. */
void timer_index_enter(struct machine *machine, uint64_t before_ms);
void timer_index_foresee(const struct machine *machine);

enum status timer_index_load(struct machine *machine, struct slice value);
void timer_index_checkpoint(const struct machine *machine, struct kv_batch *batch);
uint64_t timer_index_hash(const struct machine *machine);

#endif
