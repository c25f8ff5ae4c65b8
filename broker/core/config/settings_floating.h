/* The setting floatingAddresses. Pure; at the start. */
#ifndef BROKER_CORE_CONFIG_SETTINGS_FLOATING_H
#define BROKER_CORE_CONFIG_SETTINGS_FLOATING_H

#include "broker/core/config/settings.h"

/* Fills settings->floating, and makes the client ports listen on all addresses if it has any. Call
 * after settings_parse_groups(). Errors: STATUS_INVALID_ARGUMENT, logged. */
WARN_UNUSED enum status settings_parse_floating(struct settings *settings);

#endif
