#include "broker/grpc/links/catalog.h"
#include "common/remoting/body_route.h"

#include <stdlib.h>

enum {
    REFRESH_PERIOD_MS = 5000,
    REFRESH_TIMEOUT_MS = 1000,
    AVOID_MS = 3000,
    /* Dropping a group moves FIFO keys, so an outage must not look like a removal. */
    UNLISTED_MAX_MS = 3600 * 1000,
    LOOPBACK = 0x7F000001,
};

static_assert((int)LINK_ADDRESSES_MAX > (int)MEMBERS_MAX, "all members and the local address");
static_assert((int)TARGETS_MAX >= (int)GROUPS_PER_NODE_MAX, "all local groups");

static struct target *add(struct catalog *catalog, const struct name *name)
{
    struct target *target = mem_zalloc(sizeof *target);
    target->name = *name;
    target->index = catalog->known_count++;
    target->link = (struct link){.ports = catalog->ports, .addresses = &target->addresses};
    catalog->known[target->index] = target;
    return target;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp((*(struct target *const *)a)->name.text, (*(struct target *const *)b)->name.text);
}

static void list_groups(struct catalog *catalog)
{
    catalog->count = 0;
    for (size_t i = 0; i < catalog->known_count; i++) {
        struct target *target = catalog->known[i];
        if (target->local ||
            clock_monotonic_ms(catalog->ports->clock) - target->listed_ms < UNLISTED_MAX_MS) {
            catalog->groups[catalog->count++] = target;
        }
    }
    qsort(catalog->groups, catalog->count, sizeof(struct target *), compare_names);
}

static struct host reachable(struct host bound)
{
    bool wildcard = bound.name == HOST_ANY || (bound.name == NULL && bound.address == 0);
    return wildcard ? (struct host){.address = LOOPBACK, .port = bound.port} : bound;
}

void catalog_init(struct catalog *catalog, const struct gateway_ports *ports,
                  const struct settings *settings)
{
    catalog->ports = ports;
    catalog->settings = settings;
    struct target *nameservers = &catalog->nameservers;
    nameservers->link = (struct link){.ports = ports, .addresses = &nameservers->addresses};
    nameservers->addresses.count = settings->nameserver_count;
    memcpy(nameservers->addresses.hosts, settings->nameservers, sizeof settings->nameservers);
    for (size_t i = 0; i < settings->group_count; i++) {
        const struct group_settings *group = &settings->groups[i];
        struct target *target = add(catalog, &group->name);
        target->local = true;
        target->addresses.hosts[target->addresses.count++] = reachable(group->client_bind);
        for (size_t j = 0; j < group->member_count; j++) {
            struct host host = group->members[j].client_host;
            if (host.port != 0 && !host_equals(host, target->addresses.hosts[0])) {
                target->addresses.hosts[target->addresses.count++] = host;
            }
        }
    }
    list_groups(catalog);
}

static void learn(struct catalog *catalog, const struct broker_data *listed)
{
    struct name name;
    struct target *target = catalog_find(catalog, listed->name);
    if (target == NULL && catalog->known_count < TARGETS_MAX && name_set(&name, listed->name)) {
        target = add(catalog, &name);
    }
    if (target == NULL || target->local) {
        return;
    }
    target->listed_ms = clock_monotonic_ms(catalog->ports->clock);
    target->addresses.count = 0;
    for (size_t i = 0; i < listed->address_count && i < LINK_ADDRESSES_MAX; i++) {
        if (host_parse(listed->addresses[i].address,
                       &target->addresses.hosts[target->addresses.count]) == STATUS_OK) {
            target->addresses.count++;
        }
    }
}

static void on_cluster_info(void *context, enum status status, const struct command *response)
{
    struct catalog *catalog = context;
    struct body body = {0};
    struct cluster_info info;
    if (status == STATUS_OK && response->code == RESPONSE_SUCCESS &&
        cluster_info_decode(response->body, &body, &info) == STATUS_OK) {
        for (size_t i = 0; i < info.broker_count; i++) {
            if (slice_equals(info.brokers[i].cluster, name_slice(&catalog->settings->cluster))) {
                learn(catalog, &info.brokers[i]);
            }
        }
        body_close(&body);
        list_groups(catalog);
        catalog->ready = true;
    } else if (++catalog->failures >= catalog->nameservers.addresses.count) {
        catalog->ready = true;
    }
    if (status == STATUS_TIMED_OUT) {
        link_on_lost(&catalog->nameservers.link);
    }
    catalog->refresh_ms =
        catalog->ready ? clock_monotonic_ms(catalog->ports->clock) + REFRESH_PERIOD_MS : 0;
}

void catalog_refresh(struct catalog *catalog)
{
    struct draft draft;
    if (clock_monotonic_ms(catalog->ports->clock) >= catalog->refresh_ms) {
        catalog->refresh_ms = UINT64_MAX;
        draft_init(&draft, REQUEST_GET_BROKER_CLUSTER_INFO);
        link_request(&catalog->nameservers.link, &draft, REFRESH_TIMEOUT_MS, on_cluster_info,
                     catalog);
    }
}

void catalog_disconnect(struct catalog *catalog)
{
    link_disconnect(&catalog->nameservers.link);
    for (size_t i = 0; i < catalog->known_count; i++) {
        link_disconnect(&catalog->known[i]->link);
    }
}

void catalog_close(struct catalog *catalog)
{
    for (size_t i = 0; i < catalog->known_count; i++) {
        free(catalog->known[i]);
    }
}

struct target *catalog_find(const struct catalog *catalog, struct slice name)
{
    for (size_t i = 0; i < catalog->known_count; i++) {
        if (slice_equals(name_slice(&catalog->known[i]->name), name)) {
            return catalog->known[i];
        }
    }
    return NULL;
}

struct target *catalog_any(const struct catalog *catalog)
{
    for (size_t i = 0; i < catalog->settings->group_count; i++) {
        if (!target_avoided(catalog->known[i])) {
            return catalog->known[i];
        }
    }
    return catalog->known[0];
}

void target_avoid(struct target *target)
{
    target->avoid_until_ms = clock_monotonic_ms(target->link.ports->clock) + AVOID_MS;
}

bool target_avoided(const struct target *target)
{
    return clock_monotonic_ms(target->link.ports->clock) < target->avoid_until_ms;
}
