/* How each event of the state machine affects the backup's state (state_kind.h). */
#include "broker/features/backup/state/backup_life.h"
#include "broker/machine/state_answers.h"

// clang-format off
/* The state that records how much of the log is archived. */
KIND(BACKUP,
    .checkpoint = RUNS(backup_checkpoint),
    .hash = RUNS(backup_hash),
    .close = RUNS(backup_close),
    .entry_ended = KEEPS(NO_EXPIRY),
    .topic_deleted = KEEPS(NO_TOPIC),
    .topic_grown = KEEPS(NO_TOPIC),
    .front_deleted = KEEPS(NO_QUEUE),
    .log_trimmed = KEEPS("The next upload notes a gap."),
    .offset_reset = KEEPS(NO_GROUP),
    .progress_deleted = KEEPS(NO_GROUP),
    .group_deleted = KEEPS(NO_GROUP),
    .promoted = KEEPS(NO_POSITION),
    .carry = KEEPS(OF_THIS_GROUP),
    .remains = KEEPS(NO_MESSAGE))
// clang-format on
