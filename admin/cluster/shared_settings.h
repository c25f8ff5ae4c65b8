/* The settings that all nodes of a cluster should agree on. Pure. */
#ifndef ADMIN_CLUSTER_SHARED_SETTINGS_H
#define ADMIN_CLUSTER_SHARED_SETTINGS_H

#include "common/base/slice.h"

#include <jansson.h>

/* A new object with those of a GET_BROKER_CONFIG response. */
json_t *shared_settings(struct slice text);

#endif
