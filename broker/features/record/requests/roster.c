/* Lists the broker groups that should be running. A nameserver lists no group whose replicas are
 * all down, so tools ask the other groups for this list. */
#include "broker/core/broker.h"
#include "broker/core/config/settings_record.h"
#include "broker/features/record/record.h"

void roster_put(const struct broker *broker, struct json_writer *json)
{
    const struct settings *settings = broker->settings;
    const struct topology *topology = broker->topology;
    json_key(json, "groups");
    json_begin(json, '[');
    for (size_t i = 0; topology != NULL && i < topology->group_count; i++) {
        const struct topology_group *group = &topology->groups[i];
        if (group->number != METADATA_NUMBER && group_state_is_listed(group->state) &&
            !settings_omit_group(settings, group)) {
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
