/* How each event of the state machine affects the history packs (state_kind.h). */
#include "broker/features/tiering/state/pack_table.h"
#include "broker/machine/state_answers.h"

// clang-format off
/* The state of history: the packs, their runs of messages, and for each topic its bytes in use and
 * the position below which it has lost messages. */
KIND(PACKS,
    .checkpoint = RUNS(topic_histories_checkpoint),
    .hash = RUNS(history_state_hash),
    .close = RUNS(pack_table_close),
    .entry_ended = KEEPS(NO_EXPIRY),
    .topic_deleted = GOES(SWEPT),
    .topic_grown = KEEPS(BEGINS_EMPTY),
    .front_deleted = GOES(SWEPT),
    .log_trimmed = KEEPS("They exist to outlast the log."),
    .offset_reset = KEEPS(NO_GROUP),
    .progress_deleted = KEEPS(NO_GROUP),
    .group_deleted = KEEPS(NO_GROUP),
    .promoted = KEEPS(NO_POSITION),
    .carry = KEEPS(OF_THIS_GROUP),
    .remains = KEEPS("Their messages count in their queues."))
// clang-format on
