/* The VIP port, two below the client port. Java clients up to 4.4, RocketMQ Dashboard and
 * rocketmq-jms use it by default. It serves the same requests as the client port. */
#include "broker/host/group_internal.h"

enum { VIP_DISTANCE = 2 };

/* On any host: two addresses may name the same one, and its server may start after us. */
static bool is_configured(const struct settings *settings, uint32_t port)
{
    bool found = false;
    for (size_t i = 0; i < settings->nameserver_count; i++) {
        found |= settings->nameservers[i].port == port;
    }
    for (size_t i = 0; i < settings->group_count; i++) {
        const struct group_settings *group = &settings->groups[i];
        found |= group->client_bind.port == port || group->raft_bind.port == port;
        for (size_t k = 0; k < group->member_count; k++) {
            found |= group->members[k].client_host.port == port ||
                     group->members[k].raft_host.port == port;
        }
    }
    return found;
}

void group_open_vip(struct group_host *host)
{
    struct host address = host->group->client_bind;
    if (address.port <= VIP_DISTANCE) {
        return;
    }
    address.port -= VIP_DISTANCE;
    bool configured = is_configured(host->settings, address.port);
    host->clients.vip_open =
        !configured && listener_open(&host->clients.vip_listener, &host->loop, address,
                                     group_on_pending, host) == STATUS_OK;
    if (!host->clients.vip_open) {
        log_info(&host->log, "not listening on the VIP port",
                 "port=%u reason=%s; clients need vipChannelEnabled=false", address.port,
                 configured ? "configured for another use" : "in use");
    }
}
