/* Declares how the mirror's state reacts to each event of the state machine (state_kind.h). */
#include "broker/features/mirror/state/mirror_life.h"
#include "broker/machine/state_answers.h"

// clang-format off
/* A mirror's phase, and its rows for the queues, half messages and delays that it has copied. */
KIND(MIRROR,
    .checkpoint = RUNS(mirror_checkpoint),
    .hash = RUNS(mirror_hash),
    .close = RUNS(mirror_close),
    .entry_ended = KEEPS(NO_EXPIRY),
    .topic_deleted = DROPS(mirror_delete_topic),
    .topic_grown = KEEPS(BEGINS_EMPTY),
    .front_deleted = KEEPS("Its checksum covers all that was copied."),
    .log_trimmed = KEEPS(NO_LOG),
    .offset_reset = KEEPS(NO_GROUP),
    .progress_deleted = KEEPS(NO_GROUP),
    .group_deleted = KEEPS(NO_GROUP),
    .promoted = KEEPS("It raises the event."),
    .carry = KEEPS(OF_THIS_GROUP),
    .remains = KEEPS(NO_MESSAGE))
// clang-format on
