/* Declares how each event of the state machine, such as a topic's deletion, affects lite topics and
 * LMQs (state_kind.h). */
#include "broker/features/lite/state/lite_life.h"
#include "broker/machine/state_answers.h"

// clang-format off
/* Consumer groups' offsets and deliveries in lite topics and LMQs. */
KIND(CURSORS,
    .checkpoint = KEEPS(PAGED),
    .hash = KEEPS(PAGED),
    .close = KEEPS(NO_MEMORY),
    .entry_ended = KEEPS("They go with a queue that expires."),
    .topic_deleted = GOES("They go with its lite topics. An LMQ belongs to no topic."),
    .topic_grown = KEEPS(BEGINS_EMPTY),
    .front_deleted = KEEPS("An emptied queue stays, so that its offsets go on."),
    .log_trimmed = KEEPS(NO_LOG),
    .offset_reset = KEEPS("LITE_SEEK resets each lite queue."),
    .progress_deleted = DROPS(lite_delete_cursors),
    .group_deleted = KEEPS("They go only if the operator says so."),
    .promoted = KEEPS("A carried cursor is never beyond the end."),
    .carry = RUNS(carry_lite_offset),
    .remains = KEEPS("All that their queues retain counts."))

/* Lite topics: their messages and subscriptions. */
KIND(LITE,
    .checkpoint = RUNS(lite_checkpoint),
    .hash = RUNS(lite_hash),
    .close = RUNS(lite_close),
    .entry_ended = KEEPS("The leader's LITE_SWEEP expires them."),
    .topic_deleted = DROPS(lite_delete_topic),
    .topic_grown = KEEPS(BEGINS_EMPTY),
    .front_deleted = GOES(BELOW_HORIZON),
    .log_trimmed = KEEPS(NO_LOG),
    .offset_reset = KEEPS(NO_GROUP),
    .progress_deleted = KEEPS(RUNS_ON),
    /* Deleting a consumer group deletes its lite subscriptions. */
    .group_deleted = RUNS(lite_delete_group),
    .promoted = KEEPS(NO_POSITION),
    .carry = KEEPS("IMPORT dispatches the messages."),
    .remains = RUNS(lite_remains))

/* Each topic's count of LMQ entries, and its delayed messages that will enter LMQs. */
KIND(LMQS,
    .checkpoint = RUNS(lmq_checkpoint),
    .hash = RUNS(lmq_hash),
    .close = KEEPS("It shares the memory of the lite topics."),
    .entry_ended = KEEPS(NO_EXPIRY),
    /* The topic's LMQ entries stay, but count as deleted because they carry its id. */
    .topic_deleted = DROPS(lmq_delete_topic),
    .topic_grown = KEEPS(BEGINS_EMPTY),
    .front_deleted = GOES(BELOW_HORIZON),
    .log_trimmed = KEEPS(NO_LOG),
    .offset_reset = KEEPS(NO_GROUP),
    .progress_deleted = KEEPS(NO_GROUP),
    .group_deleted = KEEPS(NO_GROUP),
    .promoted = KEEPS(NO_POSITION),
    .carry = KEEPS("IMPORT dispatches the messages, and a carried timer names its LMQs."),
    .remains = RUNS(lmq_remains))
// clang-format on
