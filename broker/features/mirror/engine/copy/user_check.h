/* Compares a user of the source with the one that the own group lists. Pure. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_USER_CHECK_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_USER_CHECK_H

#include "common/remoting/body_json.h"

/* Both are as AUTH_LIST_USER shows them, with "policies". False if `here` is NULL. A password that
 * `here` does not show counts as equal. */
bool user_is_served(const json_t *wanted, const json_t *here);

#endif
