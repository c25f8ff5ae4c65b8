/* raftmq group create|delete. */
#include "admin/cluster/group_copies.h"
#include "admin/cluster/inventory.h"
#include "admin/cluster/spread.h"
#include "admin/cluster/topic_places.h"
#include "admin/format/output.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"

struct edit_options {
    const char *broker;
    const char *attributes;
    int64_t retries; /* -1: unchanged. */
    bool orderly;
    bool concurrent;
    bool keep_offsets;
};

struct edit {
    struct cli *cli;
    const struct edit_options *options;
    struct slice name;
    /* `existing` is NULL if the broker group does not have the consumer group. */
    enum cli_exit (*apply)(struct edit *edit, const struct broker_data *broker,
                           const struct group_config *existing);
    json_t *rows;
    struct group_config model; /* For `create`: what a broker group gets that lacks it. */
};

static const struct column columns[] = {
    {"GROUP", "group"}, {"BROKER", "broker"}, {"RESULT", "result"}};

static enum cli_exit submit(struct edit *edit, const struct broker_data *broker,
                            const struct command *request, const char *result)
{
    struct cli_reply reply = {0};
    enum cli_exit code =
        edit->cli->dry_run ? CLI_OK : ask_leader(edit->cli, broker, request, &reply);
    if (code == CLI_OK) {
        json_array_append_new(edit->rows,
                              json_pack("{s:o, s:o, s:s}", "group", json_slice(edit->name),
                                        "broker", json_slice(broker->name), "result", result));
    }
    cli_reply_close(&reply);
    return code;
}

/* The next of "+KEY=VALUE,-KEY", with the sign in its name. False at the end. */
static bool next_change(struct slice *rest, struct text_pair *change)
{
    if (rest->size == 0) {
        return false;
    }
    size_t size = strcspn((const char *)rest->data, ",");
    size_t name_size = strcspn((const char *)rest->data, ",=");
    change->name = slice_of(rest->data, name_size);
    change->value = slice_from(slice_of(rest->data, size), name_size + (name_size < size));
    *rest = slice_from(*rest, size + (size < rest->size));
    return true;
}

/* The changes, and for a new group the attributes of its model that they do not name. */
static void change_attributes(struct group_config *config, bool exists, const char *changes,
                              struct arena *arena)
{
    struct slice rest = slice_text(changes == NULL ? "" : changes);
    struct text_pair *pairs =
        arena_array(arena, rest.size + config->attribute_count + 1, sizeof *pairs);
    size_t count = 0;
    while (next_change(&rest, &pairs[count])) {
        count++;
    }
    for (size_t i = 0, named = count; !exists && i < config->attribute_count; i++) {
        size_t at = 0;
        while (at < named &&
               !slice_equals(slice_from(pairs[at].name, 1), config->attributes[i].name)) {
            at++;
        }
        if (at == named) {
            pairs[count++] = config->attributes[i];
        }
    }
    config->attributes = pairs;
    config->attribute_count = count;
}

static enum cli_exit create_on(struct edit *edit, const struct broker_data *broker,
                               const struct group_config *existing)
{
    const struct edit_options *options = edit->options;
    struct group_config config = existing != NULL ? *existing : edit->model;
    struct command request;
    struct buf body = {0};
    if (options->retries >= 0) {
        config.retry_times_max = (int32_t)options->retries;
    }
    if (options->orderly || options->concurrent) {
        config.consume_orderly = options->orderly;
    }
    struct arena arena = {0};
    change_attributes(&config, existing != NULL, options->attributes, &arena);
    group_config_encode(&config, &body);
    arena_close(&arena);
    command_init_request(&request, REQUEST_UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, 1);
    request.body = buf_slice(&body);
    enum cli_exit code = submit(edit, broker, &request, existing != NULL ? "updated" : "created");
    buf_close(&body);
    return code;
}

/* A consumer group needs no settings to read a topic. Quiet, because Delete does not imply Get. */
static bool reads_on(const struct edit *edit, const struct broker_data *broker)
{
    struct cli quiet = *edit->cli;
    struct command request;
    json_t *detail = NULL;
    quiet.err = NULL;
    command_init_request(&request, REQUEST_RAFTMQ_GROUP_DETAIL, 1);
    command_add(&request, "consumerGroup", edit->name);
    bool reads = ask_if_supported(&quiet, broker, &request, &detail) == CLI_OK &&
                 json_array_size(json_object_get(detail, "queues")) > 0;
    json_decref(detail);
    return reads;
}

static enum cli_exit delete_on(struct edit *edit, const struct broker_data *broker,
                               const struct group_config *existing)
{
    struct command request;
    struct slice clean = slice_text(edit->options->keep_offsets ? "false" : "true");
    command_init_request(&request, REQUEST_DELETE_SUBSCRIPTIONGROUP, 1);
    command_add(&request, "groupName", edit->name);
    command_add(&request, "cleanOffset", clean);
    command_add(&request, "removeOffset", clean); // The field's name before RocketMQ 5.0.
    if (existing == NULL && (edit->options->keep_offsets || !reads_on(edit, broker))) {
        return CLI_OK;
    }
    return submit(edit, broker, &request, edit->cli->dry_run ? "would be deleted" : "deleted");
}

static enum cli_exit edit_on(struct edit *edit, const struct broker_data *broker)
{
    struct body body = {0};
    struct group_table table;
    enum cli_exit code = group_table_read(edit->cli, broker, edit->name, &body, &table);
    if (code == CLI_OK) {
        code = edit->apply(edit, broker, group_table_find(&table, edit->name));
    }
    body_close(&body);
    return code;
}

/* A broker group that does not respond is reported when its turn to be changed comes. The model
 * borrows from *kept. */
static void survey(struct edit *edit, const struct brokers *brokers, struct body *kept)
{
    struct cli quiet = *edit->cli;
    quiet.err = NULL;
    edit->model = group_config_default(edit->name);
    for (size_t i = 0; i < brokers->info.broker_count; i++) {
        struct body body = {0};
        struct group_table table;
        (void)group_table_read(&quiet, &brokers->info.brokers[i], edit->name, &body, &table);
        const struct group_config *found = group_table_find(&table, edit->name);
        if (found != NULL && group_config_is_default(&edit->model)) {
            edit->model = *found;
            body_close(kept);
            *kept = body;
        } else {
            body_close(&body);
        }
    }
}

/* A broker group that is down does not keep the change from the others. */
static enum cli_exit edit_chosen(struct edit *edit, const struct brokers *brokers)
{
    struct spread spread;
    enum cli_exit worst = CLI_OK;
    spread_init(&spread);
    for (size_t i = 0; i < brokers->info.broker_count; i++) {
        const struct broker_data *broker = &brokers->info.brokers[i];
        if (broker_chosen(broker, edit->options->broker) &&
            (worst == CLI_OK || worst == CLI_UNREACHABLE)) {
            enum cli_exit code = edit_on(edit, broker);
            worst = code != CLI_OK ? code : worst;
            if (code == CLI_OK) {
                spread_note_reached(&spread, broker);
            }
        }
    }
    if (edit->options->broker == NULL && (worst == CLI_OK || worst == CLI_UNREACHABLE) &&
        !edit->cli->dry_run) {
        enum spread_change change = edit->apply == create_on      ? SPREAD_GROUP
                                    : edit->options->keep_offsets ? SPREAD_GROUP_SETTINGS_DELETION
                                                                  : SPREAD_GROUP_DELETION;
        if (!spread_to_rest(edit->cli, &spread, change, edit->name) && change != SPREAD_GROUP &&
            worst == CLI_OK) {
            worst = tell_missing(edit->cli, brokers, "repeat the command when the group is back");
        }
    }
    spread_close(&spread);
    return worst;
}

static enum cli_exit edit_everywhere(struct edit *edit)
{
    struct cli *cli = edit->cli;
    struct brokers brokers;
    if (!group_name_valid(edit->name)) {
        return cli_fail(cli, CLI_USAGE,
                        "invalid group name; use the characters A-Z a-z 0-9 _ - %% |");
    }
    struct body model = {0};
    edit->rows = json_array();
    enum cli_exit code = brokers_find(cli, &brokers);
    if (code == CLI_OK) {
        code = broker_check(cli, &brokers, edit->options->broker);
    }
    if (code == CLI_OK && edit->apply == create_on) {
        survey(edit, &brokers, &model);
    }
    code = code == CLI_OK ? edit_chosen(edit, &brokers) : code;
    if (json_array_size(edit->rows) > 0) {
        output_rows(cli, json_incref(edit->rows), columns, OUTPUT_COUNT(columns));
    } else if (code == CLI_OK) {
        code = cli_fail(cli, CLI_NOT_FOUND, "consumer group %.*s does not exist",
                        SLICE_ARGS(edit->name));
    }
    json_decref(edit->rows);
    body_close(&model);
    brokers_close(&brokers);
    return code;
}

static enum cli_exit run_create(struct cli *cli, const void *options, char **arguments)
{
    struct edit edit = {
        .cli = cli, .options = options, .name = slice_text(arguments[0]), .apply = create_on};
    if (edit.options->orderly && edit.options->concurrent) {
        return cli_fail(cli, CLI_USAGE, "use only one of --orderly and --no-orderly");
    }
    struct slice rest =
        slice_text(edit.options->attributes == NULL ? "" : edit.options->attributes);
    for (struct text_pair change; next_change(&rest, &change);) {
        if (!slice_starts_with(change.name, "+") && !slice_starts_with(change.name, "-")) {
            return cli_fail(cli, CLI_USAGE,
                            "--attributes takes +KEY=VALUE and -KEY, separated by commas");
        }
    }
    return edit_everywhere(&edit);
}

static enum cli_exit run_delete(struct cli *cli, const void *options, char **arguments)
{
    struct edit edit = {
        .cli = cli, .options = options, .name = slice_text(arguments[0]), .apply = delete_on};
    return edit_everywhere(&edit);
}

static const struct edit_options defaults = {.retries = -1};

static const struct cli_flag create_flags[] = {
    {'b', "broker", CLI_TEXT, "BROKER", "only this broker group",
     offsetof(struct edit_options, broker), 0, 0},
    {'r', "max-retries", CLI_NUMBER, "COUNT",
     "retry limit unless the consumer sets one (new groups: 16)",
     offsetof(struct edit_options, retries), 0, INT32_MAX},
    {'O', "orderly", CLI_SWITCH, NULL, "mark the group as consuming in order",
     offsetof(struct edit_options, orderly), 0, 0},
    {'N', "no-orderly", CLI_SWITCH, NULL, "remove that mark",
     offsetof(struct edit_options, concurrent), 0, 0},
    {'A', "attributes", CLI_TEXT, "CHANGES", "+KEY=VALUE,-KEY, such as +priority.factor=90",
     offsetof(struct edit_options, attributes), 0, 0},
    {0},
};

static const struct cli_flag delete_flags[] = {
    {'b', "broker", CLI_TEXT, "BROKER", "only this broker group",
     offsetof(struct edit_options, broker), 0, 0},
    {'k', "keep-offsets", CLI_SWITCH, NULL, "keep the group's offsets",
     offsetof(struct edit_options, keep_offsets), 0, 0},
    {0},
};

const struct cli_command group_edit_commands[] = {
    {
        .noun = "group",
        .verb = "create",
        .arguments = "GROUP",
        .summary = "Create or update a consumer group",
        .notes =
            "For an existing group, only the given options change. A broker group that lacks it\n"
            "gets the settings that it has in the others.\n",
        .flags = create_flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_create,
    },
    {
        .noun = "group",
        .verb = "delete",
        .arguments = "GROUP",
        .summary = "Delete a consumer group and its offsets",
        .notes = "Stop its consumers first, or they may create it again. Its retry and dead-letter "
                 "topics\n"
                 "stay until you delete them.\n",
        .flags = delete_flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_delete,
        .preview = run_delete,
    },
    {.noun = NULL},
};
