/* A replica that has just started, or has long had no leader, may hold revoked users and deleted
 * topics, and lack new ones. So its clients' requests wait until it has caught up.
 *
 * A follower has caught up when it has applied its leader's last such change. A leader asks the
 * cluster record, or else other broker groups, and serves after a bounded time even if none
 * responds. An ordinary election causes no wait. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_CATCH_UP_H
#define BROKER_FEATURES_RECORD_REQUESTS_CATCH_UP_H

#include "broker/core/channel/request.h"
#include "broker/machine/operation.h"

/* A replica's progress in catching up, and the requests that wait for it. Times are monotonic. */
struct catch_up {
    bool behind;
    /* Since the leader last changed, this group has at some point had all of the record's items. */
    bool record_taken;
    /* The requests that wait for other replicas' copies of their user (user_inquiry.h). */
    struct list inquiries;
    /* private from here */
    bool enabled;
    /* The log index of the last change that followers must apply before they serve, such as a
     * changed user or feature level, or a deleted topic. */
    uint64_t changed_index;
    uint64_t leader_id;
    uint64_t leader_since_ms;
    bool asked;
    size_t asking; /* The number of unfinished requests to the leader or to other broker groups. */
    uint64_t ask_ms;
    uint64_t target_index;
    bool target_is_commit;
    struct list held;
    size_t held_size; /* The total size of the held client requests, in bytes. */
};

void catch_up_init(struct catch_up *catch_up);
/* Call when the replica becomes the leader: after the log's time is set, and before waiting sends
 * are proposed. */
void catch_up_on_leading(struct broker *broker);
/* Advances the catch-up, and releases the held requests that are due. Call it also when the broker
 * stops, to reject them. */
void catch_up_turn(struct broker *broker);

#endif
