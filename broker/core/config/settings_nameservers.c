#include "broker/core/config/settings_nameservers.h"

#include <stdlib.h>

/* One reloaded list of addresses. It is never changed or freed while other threads run, so they
 * read it without a lock. */
struct reloaded_nameservers {
    struct nameserver_list list;
    struct reloaded_nameservers *former;
};

struct nameserver_list settings_nameservers(const struct settings *settings)
{
    const struct reloaded_nameservers *reloaded = settings->reloaded_nameservers;
    if (reloaded != NULL) {
        return reloaded->list;
    }
    struct nameserver_list list = {.count = settings->nameserver_count};
    memcpy(list.hosts, settings->nameservers, list.count * sizeof *list.hosts);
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
    const struct nameserver_list before = settings_nameservers(settings);
    bool same = before.count == list.count;
    for (size_t i = 0; same && i < list.count; i++) {
        same = host_equals(before.hosts[i], list.hosts[i]);
    }
    if (possible && !same) {
        struct reloaded_nameservers *reloaded = mem_alloc(sizeof *reloaded);
        *reloaded = (struct reloaded_nameservers){list, settings->reloaded_nameservers};
        settings->reloaded_nameservers = reloaded;
    }
    return possible;
}

void settings_free_nameservers(struct settings *settings)
{
    while (settings->reloaded_nameservers != NULL) {
        struct reloaded_nameservers *last = settings->reloaded_nameservers;
        settings->reloaded_nameservers = last->former;
        free(last);
    }
}
