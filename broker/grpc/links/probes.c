#include "broker/grpc/links/probes.h"

#include <stdlib.h>

/* Between one round and two, so that the other replicas have been asked when it ends. */
enum { PROBE_TIMEOUT_MS = 1700 };

enum verdict { VERDICT_NONE, VERDICT_RESPONDS, VERDICT_SILENT };

struct probe {
    struct link_addresses address;
    struct link link;
    enum verdict verdict; /* VERDICT_RESPONDS lasts for one round. */
    bool pending;
    bool asked; /* In this round. */
};

static void on_response(void *context, enum status status, const struct command *response)
{
    struct probe *probe = context;
    (void)response;
    probe->pending = false;
    // Other errors may be this node's own, and links notice a closed port by themselves.
    if (status == STATUS_OK) {
        probe->verdict = VERDICT_RESPONDS;
    } else if (status == STATUS_TIMED_OUT) {
        probe->verdict = VERDICT_SILENT;
        link_on_lost(&probe->link); // TCP's backoff would hide the replica's return.
    }
}

static void ask(struct target *target, size_t index)
{
    struct probe *probe = target->probes[index];
    if (probe == NULL) {
        probe = target->probes[index] = mem_zalloc(sizeof *probe);
        probe->address =
            (struct link_addresses){.count = 1, .hosts = {target->addresses.hosts[index]}};
        probe->link = (struct link){.ports = target->link.ports, .addresses = &probe->address};
    }
    if (!probe->pending && !probe->asked) {
        struct draft draft;
        // Only nameservers serve this request, so a replica rejects it without any work.
        draft_init(&draft, REQUEST_BROKER_HEARTBEAT);
        probe->pending = probe->asked = true;
        link_request(&probe->link, &draft, PROBE_TIMEOUT_MS, on_response, probe);
    }
}

/* Returns NULL if the address at this index has no probe, or has changed since it was asked. */
static struct probe *current_probe(struct target *target, size_t index)
{
    struct probe *probe = target->probes[index];
    if (probe == NULL || host_equals(probe->address.hosts[0], target->addresses.hosts[index])) {
        return probe;
    }
    link_disconnect(&probe->link);
    if (!probe->pending) {
        free(probe);
        target->probes[index] = NULL;
    }
    return NULL;
}

void probes_begin_round(struct target *target)
{
    uint32_t silent = 0;
    bool any_responds = false;
    bool any_late = false;
    for (size_t i = 0; i < target->addresses.count; i++) {
        struct probe *probe = current_probe(target, i);
        if (probe == NULL) {
            continue;
        }
        probe->asked = false;
        any_late |= probe->pending;
        silent |= (uint32_t)(probe->verdict == VERDICT_SILENT) << i;
        if (probe->verdict == VERDICT_RESPONDS) {
            probe->verdict = VERDICT_NONE;
            any_responds = true;
        }
    }
    // If no replica responds, this node may be the slow one.
    target->addresses.silent = any_responds ? silent : 0;
    for (size_t i = 0; (any_late || silent != 0) && i < target->addresses.count; i++) {
        ask(target, i);
    }
}

void probes_watch(struct target *target, struct link *link)
{
    const struct link_addresses *addresses = &target->addresses;
    // The local replica shares the gateway's fate.
    for (size_t i = target->local; i < addresses->count && link->remote != NULL; i++) {
        if (!host_equals(addresses->hosts[i], link->host)) {
            continue;
        }
        if (link_address_is_silent(addresses, i)) {
            link_on_lost(link);
        } else if (addresses->count > 1) {
            ask(target, i);
        }
    }
}

void probes_disconnect(struct target *target)
{
    for (size_t i = 0; i < LINK_ADDRESSES_MAX; i++) {
        if (target->probes[i] != NULL) {
            link_disconnect(&target->probes[i]->link);
        }
    }
}

void probes_close(struct target *target)
{
    for (size_t i = 0; i < LINK_ADDRESSES_MAX; i++) {
        ASSERT(target->probes[i] == NULL || !target->probes[i]->pending);
        free(target->probes[i]);
    }
}
