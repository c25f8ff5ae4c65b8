/* Tracks how far a mirror's lite queue has the same order as the source's.
 *
 * A lite queue may get its messages from several ordinary queues, which are imported independently.
 * From the first message that is out of order on, the source's offsets would skip messages here. So
 * no consumer group's offset is set beyond that message, and the group gets the rest again. Loop
 * thread only. */
#ifndef BROKER_FEATURES_MIRROR_STATE_MIRROR_LITE_H
#define BROKER_FEATURES_MIRROR_STATE_MIRROR_LITE_H

#include "broker/features/lite/state/lite_state.h"

/* Returns the offset of the lite queue's first message that is out of the source's order; INT64_MAX
 * if there is none. It reads a paged row, and records a cache miss in the current index_scope.
 * `place` must be valid for LITE_SEEK. */
int64_t mirror_lite_ordered_end(const struct machine *machine, struct lite_place place);

#endif
