/* The current value of namesrvAddr. A reload may replace the addresses, but cannot change whether
 * there are any, so struct settings still tells that correctly. Any thread. */
#ifndef BROKER_CORE_CONFIG_SETTINGS_NAMESERVERS_H
#define BROKER_CORE_CONFIG_SETTINGS_NAMESERVERS_H

#include "broker/core/config/settings.h"

struct nameserver_list {
    size_t count;
    struct host hosts[NAMESERVERS_MAX];
};

struct nameserver_list settings_nameservers(const struct settings *settings);
bool nameserver_list_has(const struct nameserver_list *list, struct host host);

/* Adopts the nameserver addresses of `fresh`. Returns false if that change needs a restart. Main
 * thread. */
bool settings_reload_nameservers(struct settings *settings, const struct settings *fresh);
/* Frees the address lists that reloads have created. settings_close() calls this. */
void settings_free_nameservers(struct settings *settings);

#endif
