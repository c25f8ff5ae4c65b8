#include "broker/grpc/links/link.h"
#include "common/remoting/extension.h"

/* After losing a connection that lasted this long, start again with the preferred address. */
enum { STABLE_MS = 30000 };

static void draft_hello(const struct link *link, char host[HOST_TEXT_SIZE], struct draft *hello)
{
    draft_init(hello, REQUEST_RAFTMQ_GATEWAY_HELLO);
    draft_text(hello, FIELD_FORWARD_HOST, slice_text(host_text(*link->client, host)));
}

/* Sends GATEWAY_HELLO, which names the client and gives up the node's rights. It must precede every
 * request of the client. */
static bool introduce_client(struct link *link)
{
    struct draft hello;
    char host[HOST_TEXT_SIZE];
    draft_hello(link, host, &hello);
    return link->ports->request(link->remote, &hello.command, 0, NULL, NULL);
}

static void dial(struct link *link)
{
    const struct gateway_ports *ports = link->ports;
    const struct link_addresses *addresses = link->addresses;
    if (link->closed || addresses->count == 0) {
        return;
    }
    for (size_t left = addresses->count;
         left > 0 && link_address_is_silent(addresses, link->attempt % addresses->count); left--) {
        link->attempt++;
    }
    link->dialed_ms = clock_monotonic_ms(ports->clock);
    link->host = addresses->hosts[link->attempt % addresses->count];
    link->remote = ports->dial(ports->context, link, link->host);
    if (link->remote != NULL && link->client != NULL && !introduce_client(link)) {
        link_on_lost(link);
    }
}

/* Stops sending to an address that has left the list, so that no request is on its way to a moved
 * replica when that replica stops. */
static void leave_unlisted_address(struct link *link)
{
    const struct link_addresses *addresses = link->addresses;
    bool listed = link->remote == NULL || addresses->count == 0;
    for (size_t i = 0; !listed && i < addresses->count; i++) {
        listed = host_equals(addresses->hosts[i], link->host);
    }
    if (!listed) {
        link_on_former_lost(link);
        link->former = link->remote;
        link->remote = NULL;
        link->attempt = 0;
    }
}

void link_request(struct link *link, struct draft *draft, uint64_t timeout_ms, link_cb *done,
                  void *context)
{
    leave_unlisted_address(link);
    bool fresh = link->remote == NULL;
    if (fresh) {
        dial(link);
    }
    if (link->remote != NULL &&
        link->ports->request(link->remote, &draft->command, timeout_ms, done, context)) {
        return;
    }
    if (fresh && link->remote != NULL) {
        link_on_lost(link);
    }
    if (done != NULL) {
        done(context, STATUS_CONNECT_FAILED, NULL);
    }
}

void link_open_shortcut(struct link *link, const struct link *usual, struct host host,
                        uint64_t timeout_ms, link_cb *done, void *context)
{
    static const struct link_addresses none;
    struct draft hello;
    char client[HOST_TEXT_SIZE];
    *link = (struct link){
        .ports = usual->ports, .addresses = &none, .client = usual->client, .host = host};
    link->remote = link->ports->dial(link->ports->context, link, host);
    draft_hello(link, client, &hello);
    draft_flag(&hello, FIELD_SHORTCUT, true);
    link_request(link, &hello, timeout_ms, done, context);
}

void link_notify(struct link *link, struct draft *draft)
{
    link_request(link, draft, 0, NULL, NULL);
}

static void hang_up(struct link *link)
{
    if (link->remote != NULL) {
        link->ports->hang_up(link->remote);
        link->remote = NULL;
    }
}

void link_disconnect(struct link *link)
{
    link->closed = true;
    hang_up(link);
    link_on_former_lost(link);
}

void link_on_former_lost(struct link *link)
{
    void *former = link->former;
    link->former = NULL;
    if (former != NULL) {
        link->ports->hang_up(former);
    }
}

void link_on_lost(struct link *link)
{
    hang_up(link);
    link->attempt = clock_monotonic_ms(link->ports->clock) - link->dialed_ms > STABLE_MS
                        ? 0
                        : link->attempt + 1;
}

void link_on_request(struct link *link, const struct command *request, struct buf *response)
{
    if (link->on_request != NULL) {
        link->on_request(link, request, response);
    }
}
