/* A replica that has started, or has long had no leader, may hold revoked users and deleted topics,
 * and lack new ones. Its clients' requests wait until it has caught up.
 *
 * A follower has caught up when it has applied its leader's last such change. A leader asks the
 * record, or else other broker groups, and serves after a bounded time even if none responds. An
 * ordinary election begins no wait. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_CATCH_UP_H
#define BROKER_FEATURES_RECORD_REQUESTS_CATCH_UP_H

#include "broker/core/channel/request.h"
#include "broker/machine/operation.h"

/* Times are monotonic. */
struct catch_up {
    bool behind;
    bool record_taken;     /* The record has had no further item, since this replica fell behind. */
    struct list inquiries; /* Of user_inquiry.h. */
    /* private from here */
    bool enabled;
    uint64_t changed_index; /* Of the last change of a user or the level, or deleted name. */
    uint64_t leader_id;
    uint64_t leader_since_ms;
    bool asked;
    size_t asking; /* Requests under way. */
    uint64_t ask_ms;
    uint64_t target_index;
    bool target_is_commit;
    struct list held;
    size_t held_size; /* Bytes. */
};

void catch_up_init(struct catch_up *catch_up);
/* Once the log's time is set, and before waiting sends are proposed. */
void catch_up_on_leading(struct broker *broker);
/* Also when the broker stops, to reject what is held. */
void catch_up_turn(struct broker *broker);

#endif
