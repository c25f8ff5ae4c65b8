/* The settings that all nodes of a cluster should agree on. Pure. */
#ifndef ADMIN_CLUSTER_HEALTH_SHARED_SETTINGS_H
#define ADMIN_CLUSTER_HEALTH_SHARED_SETTINGS_H

#include "common/base/slice.h"

#include <jansson.h>

/* Returns a new JSON object with the settings of a GET_BROKER_CONFIG response that should be equal
 * on all nodes. */
json_t *shared_settings(struct slice text);

#endif
