#include "broker/host/links/registration_identity.h"

#include "broker/core/config/published_address.h"
#include "broker/machine/hooks.h"
#include "broker/machine/items/items.h"
#include "common/base/config.h"
#include "common/remoting/body_register.h"
#include "common/remoting/extension.h"

static void add_address(struct command *command, const char *field, struct host host,
                        struct buf *texts)
{
    size_t start = texts->size;
    if (host.port != 0) {
        host_format(host, texts);
        command_add(command, field, slice_from(buf_slice(texts), start));
    }
}

static struct host at_own_port(const struct broker *broker, uint32_t address)
{
    return (struct host){.address = address,
                         .port = address != 0 ? broker->self->client_host.port : 0};
}

static size_t listed_groups(const struct broker *broker)
{
    const struct topology *topology = broker->topology;
    if (topology == NULL) {
        return broker->settings->group_count;
    }
    size_t count = 0;
    for (size_t i = 0; i < topology->group_count; i++) {
        count += topology->groups[i].number != METADATA_NUMBER &&
                 group_state_is_listed(topology->groups[i].state);
    }
    return count;
}

void registration_add_identity(const struct broker *broker, struct command *command,
                               uint64_t broker_id, struct buf *texts)
{
    buf_reserve(texts, 5 * HOST_TEXT_SIZE + 256);
    command_add(command, "brokerName", name_slice(&broker->group->name));
    add_address(command, "brokerAddr", broker->self->client_host, texts);
    command_add(command, "clusterName", name_slice(&broker->settings->cluster));
    command_add_i64(command, "brokerId", (int64_t)broker_id, texts);
    command_add_i64(command, FIELD_CLUSTER_GROUPS, (int64_t)listed_groups(broker), texts);
    struct route_aliases aliases =
        published_aliases(&broker->live, broker->group, broker->self->client_host);
    add_address(command, FIELD_STABLE_ADDRESS, aliases.stable, texts);
    add_address(command, FIELD_EXTERNAL_ADDRESS, aliases.external, texts);
    if (floating_list_index(&broker->settings->floating, name_slice(&broker->group->name)) >= 0) {
        command_add_i64(command, FIELD_FLOATING_REPLICAS, (int64_t)broker->group->member_count,
                        texts);
    }
    add_address(command, FIELD_FLOATING_ADDRESS, at_own_port(broker, broker->floating_address),
                texts);
    add_address(command, FIELD_FLOATING_LEAVING, at_own_port(broker, broker->floating_leaving),
                texts);
    if (broker->machine != NULL && machine_lineage_id(broker->machine) != 0 &&
        mirror_standing(broker->machine).phase == MIRROR_NONE &&
        config_text(broker->settings->config, "takeOverRouteFrom")[0] == '\0') {
        command_add_i64(command, FIELD_LINEAGE, (int64_t)machine_lineage_id(broker->machine),
                        texts);
    }
}
