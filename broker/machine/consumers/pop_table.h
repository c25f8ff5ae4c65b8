/* Popped messages, as the other parts of the machine see them. Private to broker/machine. */
#ifndef BROKER_MACHINE_CONSUMERS_POP_TABLE_H
#define BROKER_MACHINE_CONSUMERS_POP_TABLE_H

#include "broker/machine/consumers/pops.h"

struct mirror_record;

/* --- machine_pop.c ------------------------------------------------------------------------ */

/* For MODE_PUT and GROUP_DELETE, after up to `ended` deliveries have ended in the same entry. */
void popped_foresee_return(const struct machine *machine, const struct operation *operation,
                           uint32_t ended);
/* Messages of a queue before this offset are gone. */
void popped_cut(struct machine *machine, const struct queue *queue, int64_t offset_first);
/* The group begins anew in a queue. */
void popped_reset(struct machine *machine, struct slice group, struct slice topic,
                  int32_t queue_id);
/* The group pulls from now on: it goes back to what is not acknowledged. */
void popped_return(struct machine *machine, struct slice group, struct topic *topic);
void popped_delete_topic(struct machine *machine, struct topic *topic);
void popped_delete_group(struct machine *machine, struct slice group);

/* --- machine_popped.c --------------------------------------------------------------------- */

enum status popped_load(struct machine *machine, struct slice key, struct slice value);
void popped_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t popped_hash(const struct machine *machine);
void popped_close(struct machine *machine);

/* --- pop_carry.c -------------------------------------------------------------------------- */

/* Adds or replaces a delivery of a mirror's source, in a queue that the topic has.
 * Errors: STATUS_OVERLOADED, STATUS_LIMIT; STATUS_INVALID_ARGUMENT  it is far out of order. */
WARN_UNUSED enum status popped_carry(struct machine *machine, struct topic *topic,
                                     const struct mirror_record *record);
void popped_drop_all(struct machine *machine);
/* Those at or beyond their group's offset, which the group will get as new messages. */
void popped_drop_unreached(struct machine *machine);

/* --- pop_spill.c -------------------------------------------------------------------------- */

enum status pop_spill_load(struct machine *machine, struct slice key, struct slice value);
void pop_spills_checkpoint(struct machine *machine, struct kv_batch *batch);

#endif
