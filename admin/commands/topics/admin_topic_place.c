/* raftmq topic expand|resize|withdraw|remains: change where a topic is, without losing messages.
 *
 * Each change is one topic configuration in a broker group, which does the rest by itself. */
#include "admin/cluster/metadata/topic_places.h"
#include "admin/cluster/requests/fan_out.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "common/base/clock.h"
#include "common/remoting/attributes/reserve_time.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <stdlib.h>
#include <unistd.h>

enum {
    NOT_GIVEN = -1,
    GRACE_DEFAULT_S = 35, /* Slightly longer than the 30 seconds between a client's route polls. */
    POLL_MS = 500,
};

struct place_options {
    const char *broker;
    int64_t queues;
    int64_t grace_s;
    int64_t wait_s;
    bool dry_run;
    bool move_keys;
    bool yes;
};

/* The state of one run of topic expand, resize or withdraw. */
struct change {
    struct cli *cli;
    const struct place_options *options;
    struct topic_places places;
    const struct topic_place *model;
};

static const struct column plan_columns[] = {{"TOPIC", "topic"},
                                             {"BROKER", "broker"},
                                             {"ACTION", "action"},
                                             {"FROM", "fromQueues"},
                                             {"TO", "toQueues"}};

/* All columns but the first and last count things that a topic's withdrawal waits for.
 * describe_remains() relies on that. */
static const struct column remains_columns[] = {
    {"BROKER", "broker"},           {"UNREAD", "unread"},   {"UNACKED", "unacknowledged"},
    {"UNCONSUMED", "unconsumed"},   {"RETRIES", "retries"}, {"DELAYED", "delayed"},
    {"PENDING", "pending"},         {"EXPIRED", "expired"}, {"CLAIMS", "claims"},
    {"DEAD LETTERS", "deadLetters"}};

static const struct column lag_columns[] = {{"BROKER", "broker"},
                                            {"GROUP", "group"},
                                            {"TOPIC", "topic"},
                                            {"UNREAD", "unread"},
                                            {"UNACKED", "unacknowledged"}};

/* --- Plans -------------------------------------------------------------------------------- */

/* Reads the topic from all broker groups. Each group that the command may change must respond. The
 * exception is a group with no replica up, if --broker does not name it: the command then changes
 * the others, and fails at the end. */
static enum cli_exit change_open(struct change *change, const char *topic)
{
    struct cli *cli = change->cli;
    struct topic_places *places = &change->places;
    enum cli_exit code = topic_places_open(cli, topic, change->options->broker, places);
    for (size_t i = 0; code == CLI_OK && i < places->count; i++) {
        const struct broker_data *group = places->places[i].broker;
        if (broker_chosen(group, change->options->broker) &&
            (change->options->broker != NULL || !broker_is_down(group))) {
            code = topic_place_read(cli, topic, &places->places[i]);
        }
    }
    if (code == CLI_OK) {
        topic_places_survey(cli, places);
        code = topic_places_model(cli, places, &change->model);
    }
    for (size_t i = 0; code == CLI_OK && change->options->broker == NULL && i < places->count;
         i++) {
        if (places->places[i].state == PLACE_UNKNOWN) {
            tell_down(cli, places->places[i].broker, FAN_NOT_CHANGED);
        }
    }
    if (code == CLI_OK && change->model == NULL) {
        cli_fail(cli, CLI_NOT_FOUND, "no broker group has queues of topic %s", topic);
        return CLI_NOT_FOUND;
    }
    return code;
}

static int32_t writable(const struct topic_place *place)
{
    return place->state == PLACE_PRESENT ? place->config.write_queues : 0;
}

static void plan_add(json_t *plan, const struct topic_place *place, const char *action,
                     int32_t queues)
{
    json_array_append_new(plan, json_pack("{s:o, s:o, s:s, s:i, s:i}", "topic",
                                          json_slice(place->config.name), "broker",
                                          json_slice(place->broker->name), "action", action,
                                          "fromQueues", writable(place), "toQueues", queues));
}

/* Prints and frees the plan. Fails if the plan would move ordering keys to other queues, unless
 * --move-keys or --dry-run was given. */
static enum cli_exit plan_confirm(const struct change *change, json_t *plan)
{
    struct cli *cli = change->cli;
    bool moves = false;
    size_t i;
    json_t *step;
    json_array_foreach(plan, i, step)
    {
        bool moved =
            topic_may_have_keys(&change->model->config) &&
            !json_equal(json_object_get(step, "fromQueues"), json_object_get(step, "toQueues"));
        json_object_set_new(step, "movesKeys", json_boolean(moved));
        moves |= moved;
    }
    output_rows(cli, plan, plan_columns, OUTPUT_COUNT(plan_columns));
    fflush(cli->out);
    if (!moves) {
        return CLI_OK;
    }
    cli_fail(cli, CLI_OK, KEYS_MOVE, change->places.topic);
    return change->options->move_keys || change->options->dry_run
               ? CLI_OK
               : cli_fail(cli, CLI_FAILED, "nothing was changed; confirm with --move-keys");
}

static enum cli_exit require_drain(struct cli *cli, const struct topic_place *place)
{
    return place->drains ? CLI_OK
                         : cli_fail(cli, CLI_FAILED,
                                    "%.*s would hide the messages of removed queues, because it is "
                                    "no raftmq broker",
                                    SLICE_ARGS(place->broker->name));
}

/* --- expand and resize -------------------------------------------------------------------- */

/* True if `topic expand` should add the topic to this broker group. A group from which the topic is
 * being withdrawn gets it back only if --broker names it. */
static bool gets_topic(const struct change *change, const struct topic_place *place)
{
    const char *broker = change->options->broker;
    return broker == NULL ? place->state == PLACE_ABSENT
                          : broker_chosen(place->broker, broker) && writable(place) == 0;
}

static enum cli_exit expand(struct change *change)
{
    const struct topic_places *places = &change->places;
    const struct topic_config *config = &change->model->config;
    struct cli quiet = *change->cli;
    quiet.err = NULL;
    bool named = change->options->broker != NULL;
    bool *gets = mem_zalloc(places->count * sizeof *gets);
    json_t *plan = json_array();
    enum cli_exit code = CLI_OK;
    for (size_t i = 0; i < places->count; i++) {
        const struct topic_place *place = &places->places[i];
        if (!gets_topic(change, place)) {
            continue;
        }
        gets[i] = topic_place_check_staying(named ? change->cli : &quiet, place) == CLI_OK;
        if (gets[i]) {
            plan_add(plan, place, "add", config->write_queues);
        } else if (named) {
            code = CLI_FAILED;
        }
    }
    if (json_array_size(plan) > 0 && topic_attribute(config, "unique.key.window").size > 0) {
        cli_fail(change->cli, CLI_OK, WINDOW_IS_PER_GROUP, places->topic);
    }
    if (json_array_size(plan) > 0) {
        topic_tell_homes_stay(change->cli, places->topic, config);
    }
    code = code == CLI_OK ? plan_confirm(change, json_incref(plan)) : code;
    json_decref(plan);
    for (size_t i = 0; code == CLI_OK && i < places->count; i++) {
        const struct broker_data *group = places->places[i].broker;
        if (gets[i] && broker_is_down(group)) {
            tell_down(change->cli, group, FAN_NOT_CHANGED);
        } else if (gets[i]) {
            code = topic_copy(change->cli, places, group, config, NULL);
        }
    }
    free(gets);
    return code;
}

static bool gets_queues(const struct change *change, const struct topic_place *place)
{
    const struct place_options *options = change->options;
    return broker_chosen(place->broker, options->broker) && writable(place) > 0 &&
           (place->config.read_queues != options->queues || writable(place) != options->queues);
}

static enum cli_exit resize(struct change *change)
{
    const struct topic_places *places = &change->places;
    const char *broker = change->options->broker;
    int32_t queues = (int32_t)change->options->queues;
    if (broker != NULL && writable(topic_places_find(places, broker)) == 0) {
        return cli_fail(change->cli, CLI_NOT_FOUND, "%s has no write queues of topic %s", broker,
                        places->topic);
    }
    json_auto_t *plan = json_array();
    for (size_t i = 0; i < places->count; i++) {
        const struct topic_place *place = &places->places[i];
        if (gets_queues(change, place)) {
            plan_add(plan, place, "resize", queues);
            bool shrinks = queues < place->config.read_queues || queues < writable(place);
            enum cli_exit code = shrinks ? require_drain(change->cli, place) : CLI_OK;
            if (code != CLI_OK) {
                return code;
            }
        }
    }
    enum cli_exit code = plan_confirm(change, json_incref(plan));
    for (size_t i = 0; code == CLI_OK && i < places->count; i++) {
        struct topic_config config = places->places[i].config;
        config.read_queues = queues;
        config.write_queues = queues;
        if (gets_queues(change, &places->places[i])) {
            code = topic_write(change->cli, places->places[i].broker, &config, NULL);
        }
    }
    return code;
}

/* --- remains ------------------------------------------------------------------------------ */

/* Reads what deleting `topic`, or all topics if that is NULL, would lose in one broker group. The
 * caller frees *remains, which is NULL after a failure or if the group lacks the topic. */
static enum cli_exit remains_read(struct cli *cli, const struct broker_data *broker,
                                  const char *topic, json_t **remains)
{
    struct command request;
    struct cli_reply reply = {};
    *remains = NULL;
    command_init_request(&request, REQUEST_RAFTMQ_REMAINS, 1);
    if (topic != NULL) {
        command_add(&request, "topic", slice_text(topic));
    }
    enum cli_exit code = call_leader(cli, broker, &request, &reply);
    if (code == CLI_OK && reply.command.code == RESPONSE_SUCCESS) {
        *remains = json_parse(reply.command.body);
        if (json_object_set_new(*remains, "broker", json_slice(broker->name)) != 0) {
            json_decref(*remains);
            *remains = NULL;
            code = cli_nonsense(cli, broker->name);
        }
    } else if (code == CLI_OK && reply.command.code != RESPONSE_TOPIC_NOT_EXIST) {
        code = cli_refused(cli, broker->name, &reply.command);
    }
    cli_reply_close(&reply);
    return code;
}

static void print_lags(struct cli *cli, const json_t *rows)
{
    json_t *lags = json_array();
    size_t i;
    size_t j;
    json_t *row;
    json_t *lag;
    json_array_foreach(rows, i, row)
    {
        json_array_foreach(json_object_get(row, "lags"), j, lag)
        {
            json_object_set(lag, "broker", json_object_get(row, "broker"));
            json_array_append(lags, lag);
        }
    }
    if (json_array_size(lags) > 0) {
        fprintf(cli->out, "\n");
        output_table(cli->out, lags, lag_columns, OUTPUT_COUNT(lag_columns));
    }
    json_decref(lags);
}

static enum cli_exit run_remains(struct cli *cli, const void *opaque, char **arguments)
{
    const struct place_options *options = opaque;
    const char *topic = arguments[0];
    struct fan_out fan;
    json_t *rows = json_array();
    fan_open(cli, &fan, options->broker);
    fan_excuse_others(&fan, topic);
    FAN_OUT(group, &fan)
    {
        json_t *remains = NULL;
        fan_note(&fan, remains_read(cli, group, topic, &remains));
        if (remains != NULL) {
            json_array_append_new(rows, remains);
        }
    }
    enum cli_exit code = fan_end(&fan, "what remains there is unknown");
    if (code == CLI_OK && json_array_size(rows) == 0) {
        code = cli_fail(cli, CLI_NOT_FOUND, "no such topic: %s", topic == NULL ? "" : topic);
    } else if (fan_has_result(&fan)) {
        output_rows(cli, json_incref(rows), remains_columns, OUTPUT_COUNT(remains_columns));
        if (!cli->json) {
            print_lags(cli, rows);
        }
    }
    fan_close(&fan);
    json_decref(rows);
    return code;
}

/* --- withdraw ----------------------------------------------------------------------------- */

static bool is_withdrawn(const struct topic_place *place)
{
    return topic_attribute(&place->config, ATTRIBUTE_WITHDRAW).size > 0;
}

static void describe_remains(const json_t *remains, struct buf *text)
{
    for (size_t i = 1; i + 1 < OUTPUT_COUNT(remains_columns); i++) {
        json_int_t count = json_integer_value(json_object_get(remains, remains_columns[i].key));
        if (count > 0) {
            buf_printf(text, "%s%lld %s", text->size > 0 ? ", " : "", (long long)count,
                       remains_columns[i].key);
        }
    }
    const char *untracked = json_string_value(json_object_get(remains, "untracked"));
    if (untracked != NULL) {
        buf_printf(text, "%sconsumer group %s, which stores no offsets", text->size > 0 ? ", " : "",
                   untracked);
    }
}

/* Checks once whether the topic has left the broker group, and prints what the withdrawal still
 * waits for. `told` holds the last such text, so that it is not repeated. */
static enum cli_exit poll_withdrawal(const struct change *change, struct topic_place *place,
                                     struct buf *told, bool *gone)
{
    struct cli *cli = change->cli;
    const char *topic = change->places.topic;
    struct buf text = {};
    json_t *remains;
    enum cli_exit code = remains_read(cli, place->broker, topic, &remains);
    code = code == CLI_OK ? topic_place_read(cli, topic, place) : code;
    if (code == CLI_OK && place->state == PLACE_PRESENT && !is_withdrawn(place)) {
        code = cli_fail(cli, CLI_FAILED, "cancelled: %s has queues on %s again", topic,
                        change->options->broker);
    }
    *gone = code == CLI_OK && place->state == PLACE_ABSENT;
    describe_remains(remains, &text);
    if (text.size > 0 && !slice_equals(buf_slice(&text), buf_slice(told))) {
        cli_fail(cli, CLI_OK, "waiting for %s", buf_text(&text));
        buf_clear(told);
        buf_put_slice(told, buf_slice(&text));
    }
    buf_close(&text);
    json_decref(remains);
    return code;
}

/* Waits until the topic has left the broker group or --wait has expired. It keeps polling while the
 * group is unreachable, as during an election. */
static enum cli_exit await_gone(const struct change *change, struct topic_place *place)
{
    int64_t wait_s = change->options->wait_s;
    uint64_t began_ms = clock_monotonic_ms(clock_system());
    struct buf told = {};
    bool gone;
    enum cli_exit code;
    progress_note("the withdrawal goes on, and repeating the command follows it");
    while (code = poll_withdrawal(change, place, &told, &gone),
           !gone && (code == CLI_OK || code == CLI_UNREACHABLE)) {
        if (wait_s != NOT_GIVEN &&
            clock_monotonic_ms(clock_system()) - began_ms >= (uint64_t)wait_s * 1000) {
            code = cli_fail(
                change->cli, code == CLI_OK ? CLI_FAILED : code,
                "%s is still on %s; the withdrawal goes on, and repeating the command follows it",
                change->places.topic, change->options->broker);
            break;
        }
        usleep(POLL_MS * 1000);
    }
    buf_close(&told);
    return code;
}

/* Sets the topic's write queues in this broker group to 0 and marks it for withdrawal. The read
 * queues still accept sends, so producers do not fail while they learn the new route. */
static enum cli_exit begin_withdrawal(const struct change *change, const struct topic_place *place)
{
    ASSERT(place->drains);
    struct cli *cli = change->cli;
    struct topic_config config = place->config;
    config.read_queues =
        config.read_queues > writable(place) ? config.read_queues : writable(place);
    config.write_queues = 0;
    char mark[64];
    snprintf(mark, sizeof mark, "+" ATTRIBUTE_WITHDRAW "=%lld",
             (long long)change->options->grace_s);
    enum cli_exit code = topic_write(cli, place->broker, &config, mark);
    if (code == CLI_OK && !cli->dry_run) {
        cli_fail(cli, CLI_OK,
                 "producers have %lld s to learn the route; the withdrawal goes on after Ctrl-C",
                 (long long)change->options->grace_s);
    }
    return code;
}

/* Requires --yes for a topic with its own retention. A withdrawal waits only for consumers, so it
 * would delete consumed messages that the retention is meant to keep. */
static enum cli_exit retention_confirm(const struct change *change, const struct topic_place *place)
{
    uint64_t ms;
    char retention[RESERVE_TEXT_SIZE];
    if (is_withdrawn(place) ||
        !reserve_time_parse(topic_attribute(&place->config, TOPIC_RESERVE_TIME), &ms) ||
        ms == RESERVE_DEFAULT) {
        return CLI_OK;
    }
    reserve_time_describe(ms, retention);
    cli_fail(change->cli, CLI_OK,
             "%s deletes the consumed messages and the history of %s, although its retention is %s",
             change->options->broker, change->places.topic, retention);
    return change->options->yes || change->options->dry_run
               ? CLI_OK
               : cli_fail(change->cli, CLI_FAILED, "nothing was changed; confirm with --yes");
}

static enum cli_exit withdraw(struct change *change)
{
    struct cli *cli = change->cli;
    const struct topic_places *places = &change->places;
    const char *broker = change->options->broker;
    struct topic_place *place = topic_places_find(places, broker);
    bool elsewhere = false;
    for (size_t i = 0; i < places->count; i++) {
        elsewhere =
            elsewhere || (&places->places[i] != place &&
                          topic_place_takes_messages(cli, places->topic, &places->places[i]));
    }
    if (place->state == PLACE_ABSENT) {
        return cli_fail(cli, CLI_NOT_FOUND, "%s has no topic %s", broker, places->topic);
    }
    if (!elsewhere) {
        return cli_fail(
            cli, CLI_FAILED,
            "no other broker group takes messages of %s; run `raftmq topic expand` first",
            places->topic);
    }
    enum cli_exit code = require_drain(cli, place);
    if (code != CLI_OK) {
        return code;
    }
    json_t *plan = json_array();
    plan_add(plan, place, "withdraw", 0);
    code = plan_confirm(change, plan);
    if (code != CLI_OK) {
        return code;
    }
    code = retention_confirm(change, place);
    if (code != CLI_OK) {
        return code;
    }
    code = is_withdrawn(place) ? CLI_OK : begin_withdrawal(change, place);
    if (code != CLI_OK) {
        return code;
    }
    return cli->dry_run ? CLI_OK : await_gone(change, place);
}

/* --- The commands ------------------------------------------------------------------------- */

static enum cli_exit run_change(struct cli *cli, const void *options, const char *topic,
                                enum cli_exit (*carry_out)(struct change *change))
{
    struct change change = {.cli = cli, .options = options};
    cli->dry_run = change.options->dry_run;
    enum cli_exit code = change_open(&change, topic);
    code = code == CLI_OK ? carry_out(&change) : code;
    if (code == CLI_OK && cli->dry_run && !cli->json) {
        cli_fail(cli, CLI_OK, "dry run: nothing was changed");
    }
    topic_places_close(&change.places);
    return code;
}

static enum cli_exit run_expand(struct cli *cli, const void *options, char **arguments)
{
    return run_change(cli, options, arguments[0], expand);
}

static enum cli_exit run_resize(struct cli *cli, const void *options, char **arguments)
{
    return ((const struct place_options *)options)->queues == NOT_GIVEN
               ? cli_fail(cli, CLI_USAGE, "--queues is required")
               : run_change(cli, options, arguments[0], resize);
}

static enum cli_exit run_withdraw(struct cli *cli, const void *options, char **arguments)
{
    return ((const struct place_options *)options)->broker == NULL
               ? cli_fail(cli, CLI_USAGE, "--broker is required")
               : run_change(cli, options, arguments[0], withdraw);
}

static const struct place_options defaults = {
    .queues = NOT_GIVEN, .grace_s = GRACE_DEFAULT_S, .wait_s = NOT_GIVEN};

#define BROKER_FLAG(help)                                                                          \
    {'b', "broker", CLI_TEXT, "BROKER", help, offsetof(struct place_options, broker), 0, 0}
#define DRY_RUN_FLAG                                                                               \
    {'d',                                                                                          \
     "dry-run",                                                                                    \
     CLI_SWITCH,                                                                                   \
     NULL,                                                                                         \
     "only print the plan",                                                                        \
     offsetof(struct place_options, dry_run),                                                      \
     0,                                                                                            \
     0}
#define MOVE_KEYS_FLAG                                                                             \
    {'m',                                                                                          \
     "move-keys",                                                                                  \
     CLI_SWITCH,                                                                                   \
     NULL,                                                                                         \
     "confirm that ordering keys may move to other queues",                                        \
     offsetof(struct place_options, move_keys),                                                    \
     0,                                                                                            \
     0}

static const struct cli_flag expand_flags[] = {
    BROKER_FLAG("only this broker group (default: all that lack the topic)"),
    DRY_RUN_FLAG,
    MOVE_KEYS_FLAG,
    {},
};

static const struct cli_flag resize_flags[] = {
    {'q', "queues", CLI_NUMBER, "COUNT", "queues per broker group (required)",
     offsetof(struct place_options, queues), 1, QUEUES_PER_TOPIC_MAX},
    BROKER_FLAG("only this broker group"),
    DRY_RUN_FLAG,
    MOVE_KEYS_FLAG,
    {},
};

static const struct cli_flag withdraw_flags[] = {
    BROKER_FLAG("the broker group to leave (required)"),
    {'g', "grace", CLI_NUMBER, "SECONDS", "time for producers to learn the route",
     offsetof(struct place_options, grace_s), 0, WITHDRAW_GRACE_MAX_S},
    {'w', "wait", CLI_NUMBER, "SECONDS", "stop following after this time (default: no limit)",
     offsetof(struct place_options, wait_s), 0, INT32_MAX},
    {'y', "yes", CLI_SWITCH, NULL, "confirm that messages go before the topic's own retention ends",
     offsetof(struct place_options, yes), 0, 0},
    DRY_RUN_FLAG,
    MOVE_KEYS_FLAG,
    {},
};

static const struct cli_flag remains_flags[] = {BROKER_FLAG("only this broker group"), {}};

const struct cli_command topic_place_commands[] = {
    {
        .noun = "topic",
        .verb = "expand",
        .arguments = "TOPIC",
        .summary = "Put a topic on more broker groups",
        .notes =
            "It keeps its queue count, type and attributes, and its consumer groups keep their\n"
            "settings. With --broker, this also cancels a withdrawal.\n",
        .flags = expand_flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_expand,
    },
    {
        .noun = "topic",
        .verb = "resize",
        .arguments = "TOPIC",
        .summary = "Change a topic's number of queues",
        .notes = "Removed queues take no new messages and stay readable until they are drained.\n",
        .flags = resize_flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_resize,
    },
    {
        .noun = "topic",
        .verb = "withdraw",
        .arguments = "TOPIC",
        .summary = "Take a topic off a broker group without losing messages",
        .notes =
            "Stops writes there, waits for consumers, delays and transactions, and deletes the\n"
            "topic there. The broker group does that by itself, also after Ctrl-C.\n",
        .flags = withdraw_flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_withdraw,
    },
    {
        .noun = "topic",
        .verb = "remains",
        .arguments = "[TOPIC]",
        .summary = "Show what deleting a topic, or all topics, would lose",
        .flags = remains_flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .arguments_max = 1,
        .run = run_remains,
    },
    {.noun = NULL},
};
