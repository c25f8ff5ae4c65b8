/* raftmq topic: create, list, describe, delete. */
#include "admin/cluster/brokers.h"
#include "admin/cluster/replica_status.h"
#include "admin/format/output.h"
#include "common/remoting/body_stats.h"
#include "common/remoting/body_topic.h"
#include "common/remoting/codes.h"
#include "common/remoting/names.h"

#include <string.h>

enum { NOT_GIVEN = -1, QUEUES_DEFAULT = 8 };

struct create_options {
    const char *broker;
    const char *attributes;
    int64_t queues; /* As perm, NOT_GIVEN: as it is. */
    int64_t perm;
    bool order;
    bool no_order;
};

static const struct create_options create_defaults = {.queues = NOT_GIVEN, .perm = NOT_GIVEN};

static const struct cli_flag create_flags[] = {
    {'b', "broker", CLI_TEXT, "BROKER", "only this broker group",
     offsetof(struct create_options, broker), 0, 0},
    {'q', "queues", CLI_NUMBER, "COUNT", "queues per broker group (new topics: 8)",
     offsetof(struct create_options, queues), 1, QUEUES_PER_TOPIC_MAX},
    {'p', "perm", CLI_NUMBER, "BITS", "4 read, 2 write, 6 both (new topics: 6)",
     offsetof(struct create_options, perm), 0, 7},
    {'O', "order", CLI_SWITCH, NULL, "mark the topic as ordered",
     offsetof(struct create_options, order), 0, 0},
    {'N', "no-order", CLI_SWITCH, NULL, "remove that mark",
     offsetof(struct create_options, no_order), 0, 0},
    {'A', "attributes", CLI_TEXT, "CHANGES",
     "+KEY=VALUE,-KEY; +unique.key.window=SECONDS deduplicates retries",
     offsetof(struct create_options, attributes), 0, 0},
    {0},
};

struct list_options {
    bool all;
};

static const struct cli_flag list_flags[] = {
    {'a', "all", CLI_SWITCH, NULL, "include system, retry and dead-letter topics",
     offsetof(struct list_options, all), 0, 0},
    {0},
};

static const struct column list_columns[] = {{"TOPIC", "topic"},     {"BROKER", "broker"},
                                             {"READ", "readQueues"}, {"WRITE", "writeQueues"},
                                             {"PERM", "perm"},       {"ORDER", "order"}};

static const struct column queue_columns[] = {{"BROKER", "broker"},     {"QUEUE", "queue"},
                                              {"MIN", "min"},           {"MAX", "max"},
                                              {"MESSAGES", "messages"}, {"UPDATED", "updatedTime"}};

/* --- Create and change -------------------------------------------------------------------- */

/* RocketMQ 4.9 tells only the configurations of all topics together. */
static enum cli_exit config_in_table(struct cli *cli, const struct broker_data *group,
                                     struct slice topic, struct body *body,
                                     struct topic_config *config, bool *found)
{
    struct command request;
    struct cli_reply reply = {0};
    struct topic_table table;
    command_init_request(&request, REQUEST_GET_ALL_TOPIC_CONFIG, 1);
    enum cli_exit code = ask_leader(cli, group, &request, &reply);
    if (code == CLI_OK && topic_table_decode(reply.command.body, body, &table) != STATUS_OK) {
        code = cli_nonsense(cli, group->name);
    }
    for (size_t i = 0; code == CLI_OK && !*found && i < table.count; i++) {
        *found = slice_equals(table.topics[i].name, topic);
        *config = *found ? table.topics[i] : *config;
    }
    cli_reply_close(&reply);
    return code;
}

/* Whether a group has the topic, and how: *config, which borrows from body, stays if it has not. */
static enum cli_exit config_find(struct cli *cli, const struct broker_data *group,
                                 struct slice topic, struct body *body, struct topic_config *config,
                                 bool *found)
{
    struct command request;
    struct cli_reply reply = {0};
    *found = false;
    command_init_request(&request, REQUEST_GET_TOPIC_CONFIG, 1);
    command_add(&request, "topic", topic);
    enum cli_exit code = call_leader(cli, group, &request, &reply);
    if (code == CLI_OK && reply.command.code == RESPONSE_REQUEST_CODE_NOT_SUPPORTED) {
        code = config_in_table(cli, group, topic, body, config, found);
    } else if (code == CLI_OK && reply.command.code == RESPONSE_SUCCESS) {
        *found = topic_config_decode(reply.command.body, body, config) == STATUS_OK;
        code = *found ? CLI_OK : cli_nonsense(cli, group->name);
    } else if (code == CLI_OK && reply.command.code != RESPONSE_TOPIC_NOT_EXIST) {
        code = cli_refused(cli, group->name, &reply.command);
    }
    cli_reply_close(&reply);
    return code;
}

static void config_change(struct topic_config *config, const struct create_options *options)
{
    if (options->queues != NOT_GIVEN) {
        config->read_queues = (int32_t)options->queues;
        config->write_queues = (int32_t)options->queues;
    }
    if (options->perm != NOT_GIVEN) {
        config->perm = (int32_t)options->perm;
    }
    config->order = (config->order || options->order) && !options->no_order;
}

static enum cli_exit config_put(struct cli *cli, const struct broker_data *group,
                                const struct topic_config *config, const char *attributes)
{
    struct command request;
    struct cli_reply reply = {0};
    struct buf scratch = {0};
    buf_reserve(&scratch, 128);
    command_init_request(&request, REQUEST_UPDATE_AND_CREATE_TOPIC, 1);
    command_add(&request, "topic", config->name);
    command_add(&request, "defaultTopic", slice_text(TOPIC_DEFAULT));
    command_add_i64(&request, "readQueueNums", config->read_queues, &scratch);
    command_add_i64(&request, "writeQueueNums", config->write_queues, &scratch);
    command_add_i64(&request, "perm", config->perm, &scratch);
    command_add(&request, "topicFilterType",
                slice_text(config->multi_tag ? "MULTI_TAG" : "SINGLE_TAG"));
    command_add_i64(&request, "topicSysFlag", config->sys_flag, &scratch);
    command_add(&request, "order", slice_text(config->order ? "true" : "false"));
    if (attributes != NULL) { // Those that it does not name stay by themselves.
        command_add(&request, "attributes", slice_text(attributes));
    }
    enum cli_exit code = ask_leader(cli, group, &request, &reply);
    cli_reply_close(&reply);
    buf_close(&scratch);
    return code;
}

/* Their messages are not lost, but consumers do not see them any more. */
static void tell_hidden_queues(struct cli *cli, const struct broker_data *group, const char *topic,
                               int32_t before, int32_t now)
{
    char queues[64];
    if (before - now == 1) {
        snprintf(queues, sizeof queues, "queue %d", now);
    } else {
        snprintf(queues, sizeof queues, "queues %d to %d", now, before - 1);
    }
    fprintf(cli->err,
            "raftmq: %.*s: %s of %s can no longer be read; if there are unread messages, "
            "`raftmq topic create %s -b %.*s -q %d` shows them again\n",
            SLICE_ARGS(group->name), queues, topic, topic, SLICE_ARGS(group->name), before);
}

/* Tell of each group of which nothing is up, and what is to be done there later. */
static enum cli_exit tell_missing(struct cli *cli, const struct brokers *brokers,
                                  const char *advice)
{
    enum cli_exit code = CLI_OK;
    json_t *groups = groups_status(cli, brokers, NULL);
    size_t i;
    const json_t *group;
    json_array_foreach(groups, i, group)
    {
        const char *name = json_string_value(json_object_get(group, "group"));
        if (brokers_group(brokers, name) == NULL) {
            code = cli_fail(cli, CLI_UNREACHABLE, "%s: no replica responds; %s", name, advice);
        }
    }
    json_decref(groups);
    return code;
}

/* Create the topic at one group, or change there what the options name. */
static enum cli_exit create_at(struct cli *cli, const struct broker_data *group, const char *topic,
                               const struct create_options *options)
{
    struct body body = {0};
    struct topic_config config = {
        .read_queues = QUEUES_DEFAULT,
        .write_queues = QUEUES_DEFAULT,
        .perm = PERM_READ | PERM_WRITE,
    };
    bool exists;
    enum cli_exit code = config_find(cli, group, slice_text(topic), &body, &config, &exists);
    if (code == CLI_OK) {
        int32_t before = exists ? config.read_queues : 0;
        config_change(&config, options);
        config.name = slice_text(topic);
        code = config_put(cli, group, &config, options->attributes);
        if (code == CLI_OK && config.read_queues < before) {
            tell_hidden_queues(cli, group, topic, before, config.read_queues);
        }
    }
    body_close(&body);
    return code;
}

static enum cli_exit run_create(struct cli *cli, const void *opaque, char **arguments)
{
    const struct create_options *options = opaque;
    if (!topic_name_valid(slice_text(arguments[0]))) {
        return cli_fail(
            cli, CLI_USAGE,
            "\"%s\" is no valid topic name: it has 1 to %d characters of A-Z a-z 0-9 _ - "
            "%% |",
            arguments[0], TOPIC_NAME_MAX);
    }
    if (options->order && options->no_order) {
        return cli_fail(cli, CLI_USAGE, "only one of --order and --no-order can be");
    }
    struct brokers brokers;
    enum cli_exit worst = brokers_find(cli, &brokers);
    size_t count = worst == CLI_OK ? brokers.info.broker_count : 0;
    worst = worst == CLI_OK ? broker_check(cli, &brokers, options->broker) : worst;
    for (size_t i = 0; i < count; i++) {
        if (broker_chosen(&brokers.info.brokers[i], options->broker)) {
            enum cli_exit code = create_at(cli, &brokers.info.brokers[i], arguments[0], options);
            worst = code != CLI_OK ? code : worst;
        }
    }
    if (count > 0 && options->broker == NULL) {
        enum cli_exit missing =
            tell_missing(cli, &brokers, "create the topic again when the group is back");
        worst = missing != CLI_OK ? missing : worst;
    }
    brokers_close(&brokers);
    return worst;
}

/* --- Delete, list, describe --------------------------------------------------------------- */

/* Send a request to the leaders of all groups; all must say yes. */
static enum cli_exit call_leaders(struct cli *cli, const struct brokers *brokers,
                                  const struct command *request)
{
    enum cli_exit worst = CLI_OK;
    for (size_t i = 0; i < brokers->info.broker_count; i++) {
        struct cli_reply reply = {0};
        enum cli_exit code = ask_leader(cli, &brokers->info.brokers[i], request, &reply);
        worst = code != CLI_OK ? code : worst;
        cli_reply_close(&reply);
    }
    return worst;
}

static enum cli_exit run_delete(struct cli *cli, const void *options, char **arguments)
{
    (void)options;
    struct brokers brokers;
    struct route route;
    enum cli_exit code = route_find(cli, arguments[0], &route);
    route_close(&route);
    if (code != CLI_OK) {
        return code;
    }
    code = brokers_find(cli, &brokers);
    if (code == CLI_OK) {
        struct command request;
        command_init_request(&request, REQUEST_DELETE_TOPIC_IN_BROKER, 1);
        command_add(&request, "topic", slice_text(arguments[0]));
        code = call_leaders(cli, &brokers, &request);
    }
    if (code == CLI_OK) { // Brokers first: what they still have they would register again.
        struct command request;
        command_init_request(&request, REQUEST_DELETE_TOPIC_IN_NAMESRV, 1);
        command_add(&request, "topic", slice_text(arguments[0]));
        if (call_all_nameservers(cli, &request) == 0) {
            code = cli_fail(cli, CLI_UNREACHABLE, "deleted, but no nameserver could be told");
        }
        enum cli_exit missing = tell_missing(
            cli, &brokers, "if it has the topic, delete it again when the group is back");
        code = missing != CLI_OK ? missing : code;
    }
    brokers_close(&brokers);
    return code;
}

/* Append the topics of one group to rows. */
static enum cli_exit list_group(struct cli *cli, const struct broker_data *group, bool all,
                                json_t *rows)
{
    struct command request;
    struct cli_reply reply = {0};
    struct body body = {0};
    struct topic_table table;
    command_init_request(&request, REQUEST_GET_ALL_TOPIC_CONFIG, 1);
    enum cli_exit code = ask_leader(cli, group, &request, &reply);
    if (code == CLI_OK && topic_table_decode(reply.command.body, &body, &table) != STATUS_OK) {
        code = cli_nonsense(cli, group->name);
    } else if (code == CLI_OK) {
        for (size_t i = 0; i < table.count; i++) {
            const struct topic_config *topic = &table.topics[i];
            if (!all && (topic_is_system_of(topic->name, group->cluster, group->name) ||
                         topic_is_retry(topic->name) || topic_is_dead_letter(topic->name))) {
                continue;
            }
            json_array_append_new(
                rows, json_pack("{s:o, s:o, s:i, s:i, s:i, s:b}", "topic", json_slice(topic->name),
                                "broker", json_slice(group->name), "readQueues", topic->read_queues,
                                "writeQueues", topic->write_queues, "perm", topic->perm, "order",
                                topic->order));
        }
    }
    body_close(&body);
    cli_reply_close(&reply);
    return code;
}

static enum cli_exit run_list(struct cli *cli, const void *opaque, char **arguments)
{
    (void)arguments;
    const struct list_options *options = opaque;
    struct brokers brokers;
    enum cli_exit code = brokers_find(cli, &brokers);
    json_t *rows = json_array();
    for (size_t i = 0; code == CLI_OK && i < brokers.info.broker_count; i++) {
        code = list_group(cli, &brokers.info.brokers[i], options->all, rows);
    }
    brokers_close(&brokers);
    if (code != CLI_OK) {
        json_decref(rows);
        return code;
    }
    output_sort(rows, list_columns, 2);
    output_rows(cli, rows, list_columns, OUTPUT_COUNT(list_columns));
    return CLI_OK;
}

/* Append the queues of one broker to rows. */
static enum cli_exit describe_group(struct cli *cli, const char *topic,
                                    const struct broker_data *group, json_t *rows)
{
    struct command request;
    struct cli_reply reply = {0};
    struct body body = {0};
    struct topic_stats stats;
    command_init_request(&request, REQUEST_GET_TOPIC_STATS_INFO, 1);
    command_add(&request, "topic", slice_text(topic));
    enum cli_exit code = ask_leader(cli, group, &request, &reply);
    if (code == CLI_OK && topic_stats_decode(reply.command.body, &body, &stats) != STATUS_OK) {
        code = cli_nonsense(cli, group->name);
    } else if (code == CLI_OK) {
        for (size_t i = 0; i < stats.count; i++) {
            const struct topic_stats_entry *entry = &stats.entries[i];
            json_array_append_new(
                rows, json_pack("{s:o, s:i, s:I, s:I, s:I, s:I}", "broker", json_slice(group->name),
                                "queue", entry->queue.queue_id, "min",
                                (json_int_t)entry->offset_min, "max", (json_int_t)entry->offset_max,
                                "messages", (json_int_t)(entry->offset_max - entry->offset_min),
                                "updatedTime", (json_int_t)entry->updated_ms));
        }
    }
    body_close(&body);
    cli_reply_close(&reply);
    return code;
}

static enum cli_exit run_describe(struct cli *cli, const void *options, char **arguments)
{
    (void)options;
    struct route route;
    enum cli_exit code = route_find(cli, arguments[0], &route);
    json_t *rows = json_array();
    for (size_t i = 0; code == CLI_OK && i < route.route.broker_count; i++) {
        code = describe_group(cli, arguments[0], &route.route.brokers[i], rows);
    }
    route_close(&route);
    if (code != CLI_OK) {
        json_decref(rows);
        return code;
    }
    output_sort(rows, queue_columns, 2);
    output_rows(cli, rows, queue_columns, OUTPUT_COUNT(queue_columns));
    return CLI_OK;
}

const struct cli_command topic_commands[] = {
    {
        .noun = "topic",
        .verb = "create",
        .arguments = "TOPIC",
        .summary = "Create or update a topic",
        .notes = "For an existing topic, only the given options change. Reducing the queue count\n"
                 "makes the highest-numbered queues unreadable, even if they hold unread\n"
                 "messages; restoring the count brings them back.\n",
        .flags = create_flags,
        .defaults = &create_defaults,
        .options_size = sizeof create_defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_create,
    },
    {
        .noun = "topic",
        .verb = "list",
        .arguments = "",
        .summary = "List topics per broker group",
        .flags = list_flags,
        .options_size = sizeof(struct list_options),
        .run = run_list,
    },
    {
        .noun = "topic",
        .verb = "describe",
        .arguments = "TOPIC",
        .summary = "Show a topic's queues and their offsets",
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_describe,
    },
    {
        .noun = "topic",
        .verb = "delete",
        .arguments = "TOPIC",
        .summary = "Delete a topic with all its messages",
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_delete,
    },
    {.noun = NULL},
};
