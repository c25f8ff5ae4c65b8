/* raftmq group unsubscribe and prune: remove what nobody reads any more. */
#include "admin/cluster/metadata/inventory.h"
#include "admin/cluster/requests/fan_out.h"
#include "admin/findings/applications/group_state.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/format/prompt.h"
#include "admin/format/time_text.h"
#include "common/base/clock.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"

#include <stdlib.h>
#include <string.h>

struct tidy_options {
    const char *idle;
    bool dead_letters;
    bool yes;
};

/* --- unsubscribe -------------------------------------------------------------------------- */

static const struct column unsubscribe_columns[] = {{"GROUP", "group"},
                                                    {"TOPIC", "topic"},
                                                    {"BROKER", "broker"},
                                                    {"RESULT", "result"},
                                                    {"UNREAD", "unread"}};

/* Adds a row to `rows`, under the broker group's name, if that has the subscription. */
static enum cli_exit unsubscribe_at(struct cli *cli, const struct broker_data *broker,
                                    char **arguments, json_t *rows)
{
    struct command request;
    struct cli_reply reply = {};
    int64_t unread = 0;
    command_init_request(&request, REQUEST_RAFTMQ_UNSUBSCRIBE, 1);
    command_add(&request, "group", slice_text(arguments[0]));
    command_add(&request, "topic", slice_text(arguments[1]));
    enum cli_exit code = call_leader(cli, broker, &request, &reply);
    if (code == CLI_OK && reply.command.code == RESPONSE_SUCCESS) {
        json_t *row =
            json_pack("{s:s, s:s, s:o, s:o}", "group", arguments[0], "topic", arguments[1],
                      "broker", json_slice(broker->name), "result", json_outcome(cli, "ended"));
        if (command_i64(&reply.command, "unread", true, &unread) == STATUS_OK) {
            json_object_set_new(row, "unread", json_integer(unread));
        }
        json_object_setn_new(rows, (const char *)broker->name.data, broker->name.size, row);
    } else if (code == CLI_OK && reply.command.code == RESPONSE_REQUEST_CODE_NOT_SUPPORTED) {
        code = cli_fail(cli, CLI_FAILED, "%.*s is no raftmq broker, and cannot end a subscription",
                        SLICE_ARGS(broker->name));
    } else if (code == CLI_OK && reply.command.code != RESPONSE_QUERY_NOT_FOUND) {
        code = cli_refused(cli, broker->name, &reply.command);
    }
    cli_reply_close(&reply);
    return code;
}

/* Returns a new object with a row for each broker group that has the subscription. */
static json_t *unsubscribe_everywhere(struct cli *cli, struct fan_out *fan, char **arguments)
{
    json_t *rows = json_object();
    FAN_OUT(broker, fan)
    {
        fan_note(fan, unsubscribe_at(cli, broker, arguments, rows));
    }
    return rows;
}

static enum cli_exit confirm_unsubscribing(struct cli *cli, char **arguments, json_t *planned)
{
    json_int_t unread = 0;
    const char *broker;
    json_t *row;
    json_object_foreach(planned, broker, row)
    {
        unread += json_member_number(row, "unread");
    }
    if (unread == 0 || !prompt_is_possible(cli)) {
        return CLI_OK;
    }
    output_line(cli->err, "This deletes the offsets of %s in %s. Unread messages: %lld.",
                arguments[0], arguments[1], unread);
    return prompt_go_on(cli);
}

static enum cli_exit run_unsubscribe(struct cli *cli, const void *opaque, char **arguments)
{
    const struct tidy_options *options = opaque;
    if (!group_name_valid(slice_text(arguments[0])) ||
        !topic_name_valid(slice_text(arguments[1]))) {
        return cli_fail(cli, CLI_USAGE, "invalid name; use the characters A-Z a-z 0-9 _ - %% |");
    }
    struct fan_out fan;
    fan_open(cli, &fan, NULL);
    // Rehearse first, so that a consumer at one broker group leaves the others unchanged too.
    bool dry_run = cli->dry_run;
    cli->dry_run = true;
    json_t *planned = unsubscribe_everywhere(cli, &fan, arguments);
    cli->dry_run = dry_run;
    bool goes_on = fan_has_result(&fan);
    if (goes_on && !dry_run && !options->yes &&
        confirm_unsubscribing(cli, arguments, planned) != CLI_OK) {
        fan.code = CLI_FAILED;
        goes_on = false;
    }
    json_t *done = goes_on && dry_run ? json_incref(planned) : NULL;
    if (goes_on && !dry_run) {
        fan_again(&fan);
        done = unsubscribe_everywhere(cli, &fan, arguments);
    }
    json_t *rows = json_array();
    const char *broker;
    json_t *row;
    json_object_foreach(done, broker, row)
    {
        json_object_update_missing(row, json_object_get(planned, broker));
        json_array_append(rows, row);
    }
    enum cli_exit code = fan_end(&fan, "repeat the command when the group is back");
    if (json_array_size(rows) > 0) {
        output_rows(cli, json_incref(rows), unsubscribe_columns, OUTPUT_COUNT(unsubscribe_columns));
    } else if (code == CLI_OK) {
        code = cli_fail(cli, CLI_NOT_FOUND, "group %s does not subscribe to %s", arguments[0],
                        arguments[1]);
    }
    json_decref(rows);
    json_decref(done);
    json_decref(planned);
    fan_close(&fan);
    return code;
}

/* --- prune -------------------------------------------------------------------------------- */

static const struct column prune_columns[] = {{"GROUP", "group"},
                                              {"LAST SERVED", "lastServedTime"},
                                              {"UNREAD", "unread"},
                                              {"DEAD", "deadLetters"},
                                              {"RESULT", "result"}};

/* Runs another command, whose messages are shown only if it fails. What it does not find is no
 * failure. Sets *result, unless that is NULL, to its JSON or to NULL; the caller frees it. */
static enum cli_exit run_other(struct cli *cli, const char *const *words, json_t **result)
{
    char *messages = NULL;
    size_t size = 0;
    struct cli inner = cli_quiet(cli);
    inner.json = true;
    inner.denial = cli->denial;
    inner.results = json_array();
    inner.err = open_memstream(&messages, &size);
    ASSERT(inner.err != NULL);
    enum cli_exit code = cli_run(&inner, words);
    code = code == CLI_NOT_FOUND ? CLI_OK : code;
    if (fclose(inner.err) == 0 && code != CLI_OK && cli->err != NULL) {
        fputs(messages, cli->err);
    }
    if (result != NULL) {
        *result = json_incref(json_array_get(inner.results, 0));
    }
    json_decref(inner.results);
    free(messages);
    return code;
}

/* A group that has never read anything has no time, and stays. */
static bool is_idle(const json_t *group, int64_t cutoff_ms)
{
    json_int_t served_ms = json_member_number(group, "lastServedTime");
    return json_member_number(group, "memberCount") == 0 && served_ms > 0 && served_ms < cutoff_ms;
}

/* Appends a row for each idle group. */
static enum cli_exit find_idle(struct cli *cli, int64_t cutoff_ms, json_t *rows)
{
    json_t *groups = NULL;
    // A user without Get on the cluster would get a part of the groups, and no error.
    enum cli_exit code = run_other(cli, (const char *[]){"loss", "list", NULL}, NULL);
    code = code == CLI_OK ? run_other(cli, (const char *[]){"group", "list", NULL}, &groups) : code;
    for (size_t i = 0; code == CLI_OK && i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        if (is_idle(group, cutoff_ms)) {
            json_array_append_new(
                rows, json_pack("{s:O, s:O, s:I, s:I}", "group", json_object_get(group, "group"),
                                "lastServedTime", json_object_get(group, "lastServedTime"),
                                "unread", json_member_number(group, "lag"), "deadLetters",
                                json_member_number(group, "deadLetters")));
        }
    }
    json_decref(groups);
    return code;
}

/* A dismissal goes by name, so it spares each topic in which a producer group of the same name has
 * lost transactions. */
static enum cli_exit dismiss_losses(struct cli *cli, const char *group)
{
    json_t *losses;
    json_t *topics = json_object();
    enum cli_exit code =
        run_other(cli, (const char *[]){"loss", "list", "-g", group, NULL}, &losses);
    for (size_t i = 0; i < json_array_size(losses); i++) {
        const json_t *loss = json_array_get(losses, i);
        const char *topic = json_member_word(loss, "topic");
        bool halves = strcmp(json_member_word(loss, "work"), "transactions") == 0;
        json_object_set_new(
            topics, topic, json_boolean(!halves && !json_is_false(json_object_get(topics, topic))));
    }
    const char *topic;
    json_t *goes;
    json_object_foreach(topics, topic, goes)
    {
        if (code == CLI_OK && json_is_true(goes)) {
            code = run_other(
                cli, (const char *[]){"loss", "dismiss", "-g", group, "-T", topic, NULL}, NULL);
        }
    }
    json_decref(topics);
    json_decref(losses);
    return code;
}

/* The group itself goes last, so that a failed command can be repeated. */
static enum cli_exit delete_whole(struct cli *cli, const char *group, bool dead_letters)
{
    struct name topic;
    enum cli_exit code = CLI_OK;
    if (topic_retry_of(slice_text(group), &topic)) {
        code = run_other(cli, (const char *[]){"topic", "delete", "--yes", "--", topic.text, NULL},
                         NULL);
    }
    if (code == CLI_OK && dead_letters && topic_dead_letter_of(slice_text(group), &topic)) {
        code = run_other(cli, (const char *[]){"topic", "delete", "--yes", "--", topic.text, NULL},
                         NULL);
    }
    code = code == CLI_OK ? dismiss_losses(cli, group) : code;
    return code == CLI_OK
               ? run_other(cli, (const char *[]){"group", "delete", "--yes", "--", group, NULL},
                           NULL)
               : code;
}

/* Adds the consumer group's figures in all broker groups to `totals`. */
static enum cli_exit read_totals(struct cli *cli, const char *name, json_t *totals)
{
    struct fan_out fan;
    struct command request;
    json_auto_t *parts = json_array();
    command_init_request(&request, REQUEST_RAFTMQ_GROUP_DETAIL, 1);
    command_add(&request, "consumerGroup", slice_text(name));
    fan_open(cli, &fan, NULL);
    FAN_OUT(broker, &fan)
    {
        json_auto_t *detail = NULL;
        fan_note(&fan, ask_if_supported(cli, broker, &request, &detail));
        json_t *figures = json_object_get(detail, "figures");
        json_array_append(parts, figures == NULL ? json_null() : figures);
    }
    group_state_add_totals(totals, parts);
    enum cli_exit code = fan_end(&fan, "it may have a consumer");
    fan_close(&fan);
    return code;
}

/* Looks again first, since a consumer may have returned while others were deleted. */
static enum cli_exit prune(struct cli *cli, const struct tidy_options *options, int64_t cutoff_ms,
                           json_t *row)
{
    const char *name = json_member_word(row, "group");
    json_t *group = json_object();
    enum cli_exit code = read_totals(cli, name, group);
    bool idle = code == CLI_OK && is_idle(group, cutoff_ms);
    code = idle ? delete_whole(cli, name, options->dead_letters) : code;
    json_object_set_new(row, "result",
                        code != CLI_OK ? json_string("failed")
                        : idle         ? json_outcome(cli, "deleted")
                                       : json_string("in use again"));
    json_decref(group);
    return code;
}

static enum cli_exit run_prune(struct cli *cli, const void *opaque, char **arguments)
{
    const struct tidy_options *options = opaque;
    int64_t idle_ms = 0;
    (void)arguments;
    if (options->idle == NULL || !duration_parse(options->idle, &idle_ms) || idle_ms <= 0) {
        return cli_fail(cli, CLI_USAGE, "--idle takes a duration with its unit, such as 90d");
    }
    if (duration_doubt(options->idle) != NULL) {
        return cli_fail(cli, CLI_USAGE, "--idle: %s", duration_doubt(options->idle));
    }
    int64_t cutoff_ms = (int64_t)clock_wall_ms(clock_system()) - idle_ms;
    json_t *rows = json_array();
    enum cli_exit code = find_idle(cli, cutoff_ms, rows);
    if (code == CLI_OK && json_array_size(rows) > 0 && !options->yes && !cli->dry_run) {
        if (prompt_is_possible(cli)) {
            output_table(cli->err, rows, prune_columns, OUTPUT_COUNT(prune_columns) - 1);
            output_line(cli->err, "This deletes these consumer groups and their offsets.");
            code = prompt_go_on(cli);
        } else {
            code = cli_fail(
                cli, CLI_USAGE,
                "%zu groups are idle; list them with --dry-run, and delete them with --yes",
                json_array_size(rows));
        }
    }
    bool shows = code == CLI_OK;
    for (size_t i = 0; code == CLI_OK && i < json_array_size(rows); i++) {
        progress_note("done with %zu of %zu idle groups", i, json_array_size(rows));
        code = prune(cli, options, cutoff_ms, json_array_get(rows, i));
    }
    if (shows) {
        output_rows(cli, json_incref(rows), prune_columns, OUTPUT_COUNT(prune_columns));
    }
    json_decref(rows);
    return code;
}

#define YES_FLAG                                                                                   \
    {'y',                                                                                          \
     "yes",                                                                                        \
     CLI_SWITCH,                                                                                   \
     NULL,                                                                                         \
     "do not ask for confirmation",                                                                \
     offsetof(struct tidy_options, yes),                                                           \
     0,                                                                                            \
     0}

static const struct cli_flag unsubscribe_flags[] = {
    YES_FLAG,
    {},
};

static const struct cli_flag prune_flags[] = {
    {'i', "idle", CLI_TEXT, "DURATION", "the time without a consumer, such as 90d",
     offsetof(struct tidy_options, idle), 0, 0},
    {'D', "dead-letters", CLI_SWITCH, NULL, "also delete their dead letters",
     offsetof(struct tidy_options, dead_letters), 0, 0},
    YES_FLAG,
    {},
};

const struct cli_command group_tidy_commands[] = {
    {
        .noun = "group",
        .verb = "unsubscribe",
        .arguments = "GROUP TOPIC",
        .summary = "End a consumer group's subscription to one topic",
        .notes =
            "It deletes the group's offsets in that topic, and changes nothing else. It fails\n"
            "while a consumer of the group reads the topic. On a terminal, it asks first if\n"
            "messages are unread.\n",
        .flags = unsubscribe_flags,
        .options_size = sizeof(struct tidy_options),
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_unsubscribe,
        .preview = run_unsubscribe,
    },
    {
        .noun = "group",
        .verb = "prune",
        .arguments = "",
        .summary = "Delete the consumer groups that have been idle for a time",
        .notes =
            "Their offsets, retry topics and records of losses go too. Their dead letters stay.\n"
            "A group that has never consumed stays, and one from before release 0.8 counts as\n"
            "served at the upgrade. Every broker group must respond.\n",
        .flags = prune_flags,
        .options_size = sizeof(struct tidy_options),
        .run = run_prune,
        .preview = run_prune,
    },
    {.noun = NULL},
};
