/* namesrvAddr as it is now. A reload may replace its addresses, but never empties or first fills
 * it, so struct settings still tells whether there are any. Any thread. */
#ifndef BROKER_CORE_CONFIG_SETTINGS_NAMESERVERS_H
#define BROKER_CORE_CONFIG_SETTINGS_NAMESERVERS_H

#include "broker/core/config/settings.h"

struct nameserver_list {
    size_t count;
    struct host hosts[NAMESERVERS_MAX];
};

struct nameserver_list settings_nameservers(const struct settings *settings);
bool nameserver_list_has(const struct nameserver_list *list, struct host host);

/* Adopts the addresses of `fresh`. False if they need a restart. Main thread. */
bool settings_reload_nameservers(struct settings *settings, const struct settings *fresh);
/* For settings_close(). */
void settings_free_nameservers(struct settings *settings);

#endif
