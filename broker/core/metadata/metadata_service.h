/* Changes of topics, their routes, and retention: their soft state. Loop thread only. */
#ifndef BROKER_CORE_METADATA_METADATA_SERVICE_H
#define BROKER_CORE_METADATA_METADATA_SERVICE_H

#include "broker/core/metadata/route_replies.h"
#include "broker/core/metadata/topic_changes.h"
#include "broker/core/service.h"

struct metadata_state {
    struct topic_changes topic_changes;
    struct route_replies route_replies;
    struct queue_drains *queue_drains;
    struct remains_requests *remains_requests;
    bool template_due; /* autoCreateTopicEnable has changed, and TBW102 may be missing. */
};

extern const struct service metadata_service;

#endif
