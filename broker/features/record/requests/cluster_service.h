/* A group's dealings with the cluster record: their soft state. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_CLUSTER_SERVICE_H
#define BROKER_FEATURES_RECORD_REQUESTS_CLUSTER_SERVICE_H

#include "broker/core/service.h"
#include "broker/features/record/requests/catch_up.h"
#include "broker/features/record/requests/deletions.h"

struct cluster_state {
    struct record_sync *record_sync;
    bool record_current;    /* This group has taken all the items of the record. */
    uint64_t record_level;  /* The feature level that both have; 0: it is of release 0.3. */
    size_t record_requests; /* Of clients, passed on to it. */
    struct catch_up catch_up;
    struct deletions deletions;
};

#endif
