#include "admin/cluster/requests/fan_out.h"

#include "admin/cluster/requests/roster.h"

#include <stdlib.h>

static void begin(struct cli *cli, struct fan_out *fan, const char *only)
{
    *fan = (struct fan_out){.cli = cli, .only = only};
    fan->code = brokers_find(cli, &fan->brokers);
    fan->groups = mem_alloc((fan->brokers.info.broker_count + 1) * sizeof(struct broker_data *));
}

void fan_open(struct cli *cli, struct fan_out *fan, const char *only)
{
    begin(cli, fan, only);
    fan->code = fan->code == CLI_OK ? broker_check(cli, &fan->brokers, only) : fan->code;
    for (size_t i = 0; fan->code == CLI_OK && i < fan->brokers.info.broker_count; i++) {
        if (broker_chosen(&fan->brokers.info.brokers[i], only)) {
            fan->groups[fan->count++] = &fan->brokers.info.brokers[i];
        }
    }
}

void fan_excuse(struct fan_out *fan, const struct broker_data *group)
{
    size_t kept = 0;
    for (size_t i = 0; i < fan->count; i++) {
        if (fan->groups[i] != group) {
            fan->groups[kept++] = fan->groups[i];
        }
    }
    fan->count = kept;
}

void fan_excuse_others(struct fan_out *fan, const char *topic)
{
    json_t *holders = NULL;
    for (size_t i = fan->count; topic != NULL && i > 0; i--) {
        const struct broker_data *group = fan->groups[i - 1];
        if (broker_is_down(group) && holders == NULL) {
            holders = roster_holders(fan->cli, &fan->brokers, topic);
        }
        if (broker_is_down(group) && roster_holding(holders, group) == HOLDS_NOT) {
            fan_excuse(fan, group);
        }
    }
    json_decref(holders);
}

static void choose_holders(struct fan_out *fan, const char *topic)
{
    for (size_t i = 0; i < fan->brokers.info.broker_count; i++) {
        const struct broker_data *group = &fan->brokers.info.brokers[i];
        if (broker_chosen(group, fan->only) &&
            (broker_is_down(group) || route_broker(&fan->route, group->name) != NULL)) {
            fan->groups[fan->count++] = group;
        }
    }
    fan_excuse_others(fan, topic);
}

void fan_open_topic(struct cli *cli, struct fan_out *fan, const char *topic, const char *only)
{
    bool routed = false;
    begin(cli, fan, only);
    fan->code = fan->code == CLI_OK ? route_read(cli, topic, &fan->route, &routed) : fan->code;
    if (fan->code == CLI_OK) {
        choose_holders(fan, topic);
    }
    if (fan->code == CLI_OK && fan->count == 0) {
        fan->code = only == NULL || !routed ? tell_no_topic(cli, topic)
                    : brokers_group(&fan->brokers, only) == NULL
                        ? broker_check(cli, &fan->brokers, only)
                        : cli_fail(cli, CLI_NOT_FOUND, "%s has no topic %s", only, topic);
    }
}

void fan_close(struct fan_out *fan)
{
    free(fan->groups);
    route_close(&fan->route);
    brokers_close(&fan->brokers);
}

static bool is_rejected(const struct fan_out *fan)
{
    return fan->code != CLI_OK && fan->code != CLI_UNREACHABLE;
}

const struct broker_data *fan_next(struct fan_out *fan)
{
    while (fan->next < fan->count && (fan->persists || !is_rejected(fan))) {
        const struct broker_data *group = fan->groups[fan->next++];
        if (!broker_is_down(group)) {
            return fan->current = group;
        }
    }
    return fan->current = NULL;
}

void fan_note(struct fan_out *fan, enum cli_exit code)
{
    if (code == CLI_UNREACHABLE && fan->current != NULL) {
        note_missing(fan->cli, fan->current);
    }
    fan->answered += code == CLI_OK;
    fan->code = code == CLI_OK || is_rejected(fan) ? fan->code : code;
}

enum cli_exit fan_end(struct fan_out *fan, const char *consequence)
{
    for (size_t i = 0; i < fan->next; i++) {
        if (broker_is_down(fan->groups[i])) {
            fan_note(fan, tell_down(fan->cli, fan->groups[i], consequence));
        }
    }
    return fan->code;
}

void fan_again(struct fan_out *fan)
{
    for (size_t i = fan->count; i > 0; i--) {
        struct slice name = fan->groups[i - 1]->name;
        if (json_object_getn(fan->cli->missing, (const char *)name.data, name.size) != NULL) {
            fan_excuse(fan, fan->groups[i - 1]);
        }
    }
    fan->next = 0;
}

bool fan_has_result(const struct fan_out *fan)
{
    return fan->code == CLI_OK || (fan->code == CLI_UNREACHABLE && fan->answered > 0);
}
