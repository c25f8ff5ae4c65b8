/* Soft offsets: consumers' progress that a leader knows, and the log does not have yet.
 *
 * A soft offset lies on top of a logged one, and ends when that is reset or deleted. Whatever reads
 * an offset gets the higher of the two, except apply, checkpoints and the hash. So the replicated
 * state never depends on them. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_SOFT_OFFSETS_H
#define BROKER_MACHINE_CONSUMERS_SOFT_OFFSETS_H

#include "broker/machine/consumers/offset_rule.h"
#include "broker/machine/machine.h"

/* Like machine_offset_find(), but without the soft offset. */
bool machine_offset_logged(const struct machine *machine, struct slice group, struct slice topic,
                           int32_t queue_id, int64_t *offset);

/* The logged state of a queue that exists. */
struct offset_state machine_offset_state(const struct machine *machine,
                                         const struct offset_commit *at);

/* What apply would say of this commit now, if it knew the soft offset and had no deadline. */
enum offset_verdict machine_offset_foresee(const struct machine *machine,
                                           const struct operation_commit *told);

/* The commits and resets in an operation of any type and release. They borrow its names. */
uint32_t operation_commit_count(const struct operation *operation);
struct operation_commit operation_commit_at(const struct operation *operation, uint32_t i);

/* Needs OFFSET_RAISED. */
void soft_offset_raise(struct machine *machine, const struct offset_commit *commit);

/* Makes the soft offset at most the commit's, and returns the former one, or 0. */
int64_t soft_offset_lower(struct machine *machine, const struct offset_commit *commit);

/* Finds the consumer group and topic whose soft offsets have waited longest to be taken. Returns
 * false if none wait. The names are borrowed until the next apply. */
bool soft_offsets_oldest(const struct machine *machine, struct slice *group, struct slice *topic);

/* Fills in the queues for progress->group and ->topic, which may be none. Their soft offsets stay
 * visible, but wait no longer until one is raised or repeated. */
void soft_offsets_take(struct machine *machine, struct operation_progress *progress);

void soft_offsets_forget(struct machine *machine);

#endif
