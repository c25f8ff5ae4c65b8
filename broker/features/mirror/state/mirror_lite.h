/* How far a mirror's lite queue has the order of the source's.
 *
 * A lite queue may get its messages from several ordinary queues, which are imported one by one.
 * From the first message that is out of order on, the source's offsets would skip messages here. So
 * no consumer group is put beyond that one, and it gets the rest again. Loop thread only. */
#ifndef BROKER_FEATURES_MIRROR_STATE_MIRROR_LITE_H
#define BROKER_FEATURES_MIRROR_STATE_MIRROR_LITE_H

#include "broker/features/lite/state/lite_state.h"

/* The offset of that message; INT64_MAX if there is none. It reads a paged row, whose miss shows in
 * the scope. The place is valid for LITE_SEEK. */
int64_t mirror_lite_ordered_end(const struct machine *machine, struct lite_place place);

#endif
