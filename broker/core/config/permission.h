/* brokerPermission: what a broker group allows clients to do, whatever the topic. Pure. */
#ifndef BROKER_CORE_CONFIG_PERMISSION_H
#define BROKER_CORE_CONFIG_PERMISSION_H

#include "broker/core/config/live_settings.h"

/* Whether brokerPermission allows a request that writes or reads messages. */
bool permission_allows(const struct live_settings *live, bool writes, bool reads);

/* Returns a topic's permission as routes show it, limited by brokerPermission and
 * routePermission. */
int32_t permission_in_route(const struct live_settings *live, int32_t topic_permission);

#endif
