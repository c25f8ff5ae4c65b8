/* Lists the broker groups that should be running. A nameserver forgets a group whose replicas are
 * all down, so tools ask the other groups for this list. */
#include "broker/core/broker.h"
#include "broker/features/record/record.h"

/* Whether an operator has removed a configured group from the setting `groups`. The topology still
 * lists such a group. */
static bool is_unconfigured(const struct settings *settings, const struct topology_group *group)
{
    bool gone = node_set_count(&group->placed) == 0 && settings->listed_count > 0;
    for (size_t i = 0; gone && i < settings->listed_count; i++) {
        gone = !slice_equals(name_slice(&settings->listed[i].name), name_slice(&group->name));
    }
    return gone;
}

void roster_put(const struct broker *broker, struct json_writer *json)
{
    const struct settings *settings = broker->settings;
    const struct topology *topology = broker->topology;
    json_key(json, "groups");
    json_begin(json, '[');
    for (size_t i = 0; topology != NULL && i < topology->group_count; i++) {
        const struct topology_group *group = &topology->groups[i];
        if (group->number != METADATA_NUMBER && group_state_is_listed(group->state) &&
            !is_unconfigured(settings, group)) {
            json_text(json, name_slice(&group->name));
        }
    }
    for (size_t i = 0; i < settings->listed_count; i++) {
        struct slice name = name_slice(&settings->listed[i].name);
        if (topology == NULL || topology_group_named(topology, name) == NULL) {
            json_text(json, name);
        }
    }
    json_end(json, ']');
}

enum status process_roster(struct broker *broker, struct request *request)
{
    struct json_writer json = {.out = &request->body};
    json_begin(&json, '{');
    roster_put(broker, &json);
    json_end(&json, '}');
    return STATUS_OK;
}
