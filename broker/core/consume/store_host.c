#include "broker/core/consume/store_host.h"

#include "broker/core/broker.h"
#include "common/remoting/extension.h"

#include <stdlib.h>

enum { OUTSIDERS_MAX = 4096 };

struct outsider {
    struct map_node node;
    uint32_t address;
    /* It has asked for inner routes too, so it is a proxy's that clients of both kinds pass. */
    bool shared;
};

static struct outsider *find_outsider(const struct store_hosts *hosts, uint32_t address)
{
    struct map_node *node = map_find(&hosts->outsiders, slice_of(&address, sizeof address));
    return node == NULL ? NULL : CONTAINER_OF(node, struct outsider, node);
}

static void keep_newest(struct store_hosts *hosts, size_t count)
{
    while (hosts->outsiders.count > count) {
        struct map_node *oldest = map_first(&hosts->outsiders);
        map_remove(&hosts->outsiders, oldest);
        free(CONTAINER_OF(oldest, struct outsider, node));
    }
}

void store_hosts_close(struct store_hosts *hosts)
{
    keep_newest(hosts, 0);
    map_close(&hosts->outsiders);
}

void store_hosts_note(struct store_hosts *hosts, struct slice body)
{
    for (size_t at = 0; at + ROUTE_USER_SIZE <= body.size; at += ROUTE_USER_SIZE) {
        uint32_t address = be32_get(body.data + at);
        uint8_t use = body.data[at + ROUTE_USER_AT_USE];
        struct outsider *known = find_outsider(hosts, address);
        if (known == NULL && (use & ROUTE_USE_EXTERNAL) != 0) {
            keep_newest(hosts, OUTSIDERS_MAX - 1);
            known = mem_zalloc(sizeof *known);
            known->address = address;
            map_put(&hosts->outsiders, &known->node, slice_of(&known->address, sizeof address));
        }
        if (known != NULL && (use & ROUTE_USE_INNER) != 0) {
            known->shared = true;
        }
    }
}

/* The address in a default client id, ADDRESS@INSTANCE; 0 if the client has stated none. */
static uint32_t stated_address(const struct channel *channel)
{
    if (list_empty(&channel->memberships)) {
        return 0;
    }
    const char *id =
        CONTAINER_OF(channel->memberships.next, struct membership, in_channel)->client_id.text;
    char text[HOST_TEXT_SIZE];
    struct host host;
    snprintf(text, sizeof text, "%.*s:1", (int)strcspn(id, "@"), id);
    return host_parse_ipv4(slice_text(text), &host) == STATUS_OK ? host.address : 0;
}

/* A client that cannot reach the alias must never get it, so doubt means no. */
static bool uses_alias(const struct broker *broker, const struct channel *channel)
{
    const struct store_hosts *hosts = &broker->store_hosts;
    if (channel->dialed == hosts->alias.address &&
        channel->dialed != broker->self->client_host.address) {
        return true;
    }
    uint32_t stated = hosts->inner_networks.count == 0 ? 0 : stated_address(channel);
    if (stated != 0) {
        return !proxy_list_has(&hosts->inner_networks, (struct host){.address = stated});
    }
    // Inner clients come through the balancer of a stableAddress, but ask nameservers directly.
    bool may_be_balancer = hosts->has_stable_address && !channel->proxied;
    const struct outsider *outsider = find_outsider(hosts, channel->host.address);
    return outsider != NULL && !outsider->shared && !may_be_balancer;
}

bool store_host_replace(const struct broker *broker, const struct reply_to *to,
                        struct slice messages, struct buf *out)
{
    const struct host alias = broker->store_hosts.alias;
    const struct channel *channel =
        alias.address == 0 ? NULL : channels_find(&broker->channels, to->channel_id);
    if (channel == NULL || channel->from_gateway || !uses_alias(broker, channel)) {
        return false;
    }
    size_t at = out->size;
    buf_put_slice(out, messages);
    for (; at < out->size; at += be32_get(out->data + at)) {
        be32_put(out->data + at + MESSAGE_AT_STORE_HOST, alias.address);
        be32_put(out->data + at + MESSAGE_AT_STORE_HOST + 4, alias.port);
    }
    return true;
}
