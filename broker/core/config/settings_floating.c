#include "broker/core/config/settings_floating.h"

#include "common/base/config.h"

#define KEY "floatingAddresses"

static enum status check_other_addresses(const struct settings *settings)
{
    const struct config *config = settings->config;
    const struct host own = settings->base.members[0].client_host;
    const struct host bind = settings->base.client_bind;
    bool everywhere = bind.name == HOST_ANY || (bind.name == NULL && bind.address == 0);
    if (settings->base.stable_host.port != 0) {
        return config_reject(config, KEY, "cannot be combined with stableAddress; remove one");
    }
    if ((!everywhere && config_text(config, "listenAddress")[0] != '\0') || bind.port != own.port) {
        return config_reject(config, KEY,
                             "the node must listen on all addresses; remove listenAddress");
    }
    for (size_t i = 0; i < settings->node_count; i++) {
        const struct member_settings *node = &settings->nodes[i];
        if (floating_list_match(&settings->floating, node->client_host.address) != 0) {
            return config_reject(config, KEY, "lists the address of node %u; choose an unused one",
                                 (unsigned)node->id);
        }
        if (node->client_host.port != 0 && node->client_host.port != own.port) {
            return config_reject(config, KEY, "all nodes must have the same client port");
        }
    }
    return STATUS_OK;
}

enum status settings_parse_floating(struct settings *settings)
{
    const struct config *config = settings->config;
    struct buf error = {0};
    enum status status = STATUS_OK;
    if (!floating_list_parse(slice_text(config_text(config, KEY)), &settings->floating, &error)) {
        status = config_reject(config, KEY, "%s", buf_text(&error));
    }
    buf_close(&error);
    if (status != STATUS_OK || settings->floating.count == 0) {
        return status;
    }
    status = check_other_addresses(settings);
    if (config_text(config, "listenAddress")[0] == '\0') {
        settings->base.client_bind.name = HOST_ANY;
        for (size_t i = 0; i < settings->group_count; i++) {
            settings->groups[i].client_bind.name = HOST_ANY;
        }
    }
    return status;
}
