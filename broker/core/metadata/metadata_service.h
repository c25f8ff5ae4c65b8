/* Manages topics and consumer groups: changes of their configuration, their routes, and retention.
 * The changes themselves are operations in the log. This service holds the work around them that is
 * not replicated, such as responses that wait for the nameservers. Loop thread only. */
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
    /* autoCreateTopicEnable has changed, and the template topic TBW102 may have to be created. */
    bool template_due;
};

extern const struct service metadata_service;

#endif
