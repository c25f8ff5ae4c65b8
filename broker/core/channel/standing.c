#include "broker/core/channel/standing.h"

#include "broker/core/broker.h"

bool broker_leader_host(const struct broker *broker, struct host *host)
{
    // The address that the leader announces takes precedence over the configured one.
    const struct member_ports *members = &broker->ports->members;
    if (members->client_host(members->context, broker->state.leader_id, host)) {
        return true;
    }
    const struct member_settings *leader =
        group_settings_member(broker->group, broker->state.leader_id);
    if (leader == NULL) {
        return false;
    }
    *host = leader->client_host;
    return true;
}

bool broker_knows_member(const struct broker *broker, uint64_t id)
{
    const struct member_ports *members = &broker->ports->members;
    struct host host;
    return group_settings_member(broker->group, id) != NULL ||
           members->client_host(members->context, id, &host);
}

enum status broker_accepts_writes(const struct broker *broker)
{
    if (broker->stopping) {
        return STATUS_SHUTTING_DOWN;
    }
    // A follower with a full disk still forwards writes. Only the leader can know whether no
    // replica has free space.
    return broker->disk_full && broker_leads(broker) ? STATUS_DISK_FULL : STATUS_OK;
}
