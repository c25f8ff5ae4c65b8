/* Compares a user of the source with the local group's user of that name. Pure. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_USER_CHECK_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_USER_CHECK_H

#include "common/remoting/body_json.h"

/* Whether the local user `here` equals the source's user `wanted`. Both are as AUTH_LIST_USER lists
 * them, with "policies" added. False if `here` is NULL. A password that `here` does not show counts
 * as equal. */
bool user_is_served(const json_t *wanted, const json_t *here);

#endif
