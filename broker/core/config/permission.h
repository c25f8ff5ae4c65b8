/* brokerPermission: what a broker group allows clients to do, whatever the topic. Pure. */
#ifndef BROKER_CORE_CONFIG_PERMISSION_H
#define BROKER_CORE_CONFIG_PERMISSION_H

#include "broker/core/config/live_settings.h"

/* Whether brokerPermission allows a request. Transaction outcomes, acknowledgements and offsets
 * always pass, so that work in progress can finish. */
bool permission_allows(const struct live_settings *live, int32_t request_code);

/* A topic's permission as routes show it. */
int32_t permission_in_route(const struct live_settings *live, int32_t topic_permission);

#endif
