#include "broker/core/consume/store_host.h"

#include "broker/core/broker.h"

static bool is_private(uint32_t address)
{
    return address >> 24 == 10 || address >> 20 == 0xac1 || address >> 16 == 0xc0a8;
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

/* A connection does not show which address its client dialed, if something on the way translates
 * it. So a client keeps the replica's own address if it is in the same /16 network, or in
 * innerNetworks, or comes straight from a private address. */
static bool comes_from_outside(const struct broker *broker, const struct channel *channel)
{
    uint32_t own = broker->self->client_host.address;
    uint32_t stated = stated_address(channel);
    if (channel->dialed == broker->store_alias.address && channel->dialed != own) {
        return true;
    }
    return stated != 0 && stated >> 16 != own >> 16 &&
           !proxy_list_has(&broker->inner_networks, (struct host){.address = stated}) &&
           (channel->proxied || stated != channel->host.address || !is_private(stated));
}

bool store_host_replace(const struct broker *broker, const struct reply_to *to,
                        struct slice messages, struct buf *out)
{
    const struct channel *channel =
        broker->store_alias.address == 0 ? NULL : channels_find(&broker->channels, to->channel_id);
    if (channel == NULL || channel->language != LANGUAGE_GO || channel->from_gateway ||
        !comes_from_outside(broker, channel)) {
        return false;
    }
    size_t at = out->size;
    buf_put_slice(out, messages);
    for (; at < out->size; at += be32_get(out->data + at)) {
        be32_put(out->data + at + MESSAGE_AT_STORE_HOST, broker->store_alias.address);
        be32_put(out->data + at + MESSAGE_AT_STORE_HOST + 4, broker->store_alias.port);
    }
    return true;
}
