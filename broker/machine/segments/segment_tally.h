/* A tally counts the paged delayed messages, pins and copies of one log segment. Startup loads the
 * tallies, because it does not read the paged rows. Private to broker/machine. */
#ifndef BROKER_MACHINE_SEGMENTS_SEGMENT_TALLY_H
#define BROKER_MACHINE_SEGMENTS_SEGMENT_TALLY_H

#include "broker/machine/machine_internal.h"

/* Returns the tally of the segment at `position` for the caller to change, and marks it for the
 * next checkpoint. */
struct segment_tally *segment_tally_change(struct machine *machine, uint64_t position);
/* Add a paged delayed message of `size` bytes to the tally of the segment that has its `body`, or
 * remove it. */
void segment_tally_hold(struct machine *machine, uint64_t body, uint32_t size);
void segment_tally_release(struct machine *machine, uint64_t body, uint32_t size);
/* Counts a relocated copy in the current entry that gets no relocation record in memory. */
void segment_tally_copy(struct machine *machine, uint32_t size);
/* Deletes the tally of a segment that is about to be dropped. */
void segment_tally_drop(struct machine *machine, struct segment *segment, uint64_t number);

enum status segment_tally_load(struct machine *machine, uint64_t number, struct slice value);
void segment_tallies_checkpoint(struct machine *machine, struct kv_batch *batch);
uint64_t segment_tallies_hash(const struct machine *machine);

#endif
