#include "broker/core/config/settings_nameservers.h"

#include <pthread.h>

static pthread_mutex_t reload_lock = PTHREAD_MUTEX_INITIALIZER;

struct nameserver_list settings_nameservers(const struct settings *settings)
{
    struct nameserver_list list = {.count = settings->nameserver_count};
    memcpy(list.hosts, settings->nameservers, list.count * sizeof *list.hosts);
    if (settings->reloaded_count > 0) { // It never returns to 0.
        pthread_mutex_lock(&reload_lock);
        list.count = settings->reloaded_count;
        memcpy(list.hosts, settings->reloaded_nameservers, sizeof list.hosts);
        pthread_mutex_unlock(&reload_lock);
    }
    return list;
}

bool nameserver_list_has(const struct nameserver_list *list, struct host host)
{
    for (size_t i = 0; i < list->count; i++) {
        if (host_equals(list->hosts[i], host)) {
            return true;
        }
    }
    return false;
}

bool settings_reload_nameservers(struct settings *settings, const struct settings *fresh)
{
    const struct nameserver_list list = settings_nameservers(fresh);
    bool possible = settings->nameserver_count > 0 && list.count > 0 &&
                    list.count + settings->foreign_nameserver_count <= NAMESERVERS_MAX;
    for (size_t i = 0; i < settings->foreign_nameserver_count; i++) {
        possible &=
            !nameserver_list_has(&list, settings->nameservers[settings->nameserver_count + i]);
    }
    if (possible) {
        pthread_mutex_lock(&reload_lock);
        memcpy(settings->reloaded_nameservers, list.hosts, sizeof list.hosts);
        settings->reloaded_count = list.count;
        pthread_mutex_unlock(&reload_lock);
    }
    return possible;
}
