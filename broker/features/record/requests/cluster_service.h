/* A group's in-memory state for its exchange with the cluster record. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_CLUSTER_SERVICE_H
#define BROKER_FEATURES_RECORD_REQUESTS_CLUSTER_SERVICE_H

#include "broker/core/service.h"
#include "broker/features/record/requests/catch_up.h"
#include "broker/features/record/requests/deletions.h"
#include "broker/features/record/requests/ordered_topics.h"

struct cluster_state {
    struct record_sync *record_sync;
    bool record_current; /* This broker group has applied all of the cluster record's items. */
    /* The lower of this group's and the record's feature levels; 0 if the record runs release
     * 0.3. */
    uint64_t record_level;
    /* The number of clients' requests that were forwarded to the record and await a response. */
    size_t record_requests;
    struct catch_up catch_up;
    struct deletions deletions;
    struct ordered_topics ordered;
};

#endif
