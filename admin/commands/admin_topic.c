/* raftmq topic create, and the table of the basic topic commands. */
#include "admin/cluster/metadata/inventory.h"
#include "admin/cluster/metadata/topic_places.h"
#include "admin/cluster/requests/fan_out.h"
#include "admin/cluster/requests/spread.h"
#include "admin/commands/topics/admin_topic_delete.h"
#include "admin/commands/topics/admin_topic_list.h"
#include "admin/commands/topics/topic_expiry.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/format/time_text.h"
#include "common/base/settings/config_syntax.h"
#include "common/remoting/attributes/reserve_time.h"
#include "common/remoting/body_topic.h"
#include "common/remoting/codes.h"
#include "common/remoting/names.h"

#include <string.h>
#include <strings.h>

enum { NOT_GIVEN = -1, QUEUES_DEFAULT = 8 };

struct create_options {
    const char *broker;
    const char *attributes;
    const char *retention;
    const char *type;
    int64_t queues; /* As perm, NOT_GIVEN: as it is. */
    int64_t perm;
    bool order;
    bool no_order;
    bool yes;
};

static const struct create_options create_defaults = {.queues = NOT_GIVEN, .perm = NOT_GIVEN};

static const struct cli_flag create_flags[] = {
    {'b', "broker", CLI_TEXT, "BROKER", "only this broker group",
     offsetof(struct create_options, broker), 0, 0},
    {'q', "queues", CLI_NUMBER, "COUNT", "queues per broker group (new topics: 8)",
     offsetof(struct create_options, queues), 1, QUEUES_PER_TOPIC_MAX},
    {'T', "type", CLI_TEXT, "TYPE", "normal, fifo, delay, transaction, priority, lite or mixed",
     offsetof(struct create_options, type), 0, 0},
    {'p', "perm", CLI_NUMBER, "BITS", "4 read, 2 write, 6 both (new topics: 6)",
     offsetof(struct create_options, perm), 0, 7},
    {'O', "order", CLI_SWITCH, NULL, "mark the topic as ordered",
     offsetof(struct create_options, order), 0, 0},
    {'N', "no-order", CLI_SWITCH, NULL, "remove that mark",
     offsetof(struct create_options, no_order), 0, 0},
    {'r', "retention", CLI_TEXT, "DURATION",
     "keep messages for so long: 36h, 90d, unlimited or default",
     offsetof(struct create_options, retention), 0, 0},
    {'A', "attributes", CLI_TEXT, "CHANGES",
     "+KEY=VALUE,-KEY; +unique.key.window=SECONDS deduplicates retries",
     offsetof(struct create_options, attributes), 0, 0},
    {'y', "yes", CLI_SWITCH, NULL, "confirm a change that deletes messages sooner or moves keys",
     offsetof(struct create_options, yes), 0, 0},
    {},
};

/* The last one is shown only if the retention changes. */
static const struct column created_columns[] = {{"TOPIC", "topic"},
                                                {"BROKER", "broker"},
                                                {"QUEUES", "writeQueues"},
                                                {"RESULT", "result"},
                                                {"EXPIRING", "expiring"}};

/* --- Create and change -------------------------------------------------------------------- */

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

/* An Apache broker hides their messages from consumers. */
static void tell_removed_queues(struct cli *cli, const struct topic_place *place, int32_t now)
{
    char queues[64];
    struct slice broker = place->broker->name;
    struct slice topic = place->config.name;
    int32_t before = place->config.read_queues;
    if (before - now == 1) {
        snprintf(queues, sizeof queues, "queue %d", now);
    } else {
        snprintf(queues, sizeof queues, "queues %d to %d", now, before - 1);
    }
    if (place->drains) {
        cli_fail(cli, CLI_OK, "%.*s: %s of %.*s will stay readable until drained",
                 SLICE_ARGS(broker), queues, SLICE_ARGS(topic));
    } else {
        cli_fail(cli, CLI_OK,
                 "%.*s: %s of %.*s can no longer be read; if there are unread messages, "
                 "`raftmq topic create %.*s -b %.*s -q %d --yes` shows them again",
                 SLICE_ARGS(broker), queues, SLICE_ARGS(topic), SLICE_ARGS(topic),
                 SLICE_ARGS(broker), before);
    }
}

/* `model` is the topic as it is elsewhere; NULL if it is new. */
static enum cli_exit create_at(struct cli *cli, const struct topic_places *places,
                               const struct topic_place *place, const struct topic_place *model,
                               const struct create_options *options, json_t *rows)
{
    struct topic_config config = {
        .name = slice_text(places->topic),
        .read_queues = QUEUES_DEFAULT,
        .write_queues = QUEUES_DEFAULT,
        .perm = PERM_READ | PERM_WRITE,
    };
    bool exists = place->state == PLACE_PRESENT && !topic_place_closed(place);
    if (exists || model != NULL) {
        config = exists ? place->config : model->config;
    }
    config_change(&config, options);
    json_t *row = topic_config_row(&config, place->broker);
    uint64_t retention_ms;
    if (place->state == PLACE_PRESENT &&
        retention_of_changes(options->attributes,
                             topic_attribute(&place->config, TOPIC_RESERVE_TIME), &retention_ms)) {
        int64_t count = topic_count_expiring(cli, places->topic, place->broker, retention_ms);
        json_object_set_new(row, "expiring", count < 0 ? json_null() : json_integer(count));
    }
    enum cli_exit code = !exists && model != NULL
                             ? topic_copy(cli, places, place->broker, &config, options->attributes)
                             : topic_write(cli, place->broker, &config, options->attributes);
    if (code == CLI_OK) {
        json_object_set_new(row, "result", json_outcome(cli, exists ? "updated" : "created"));
        json_array_append(rows, row);
    }
    json_decref(row);
    if (code == CLI_OK && exists && config.read_queues < place->config.read_queues) {
        tell_removed_queues(cli, place, config.read_queues);
    }
    return code;
}

/* Without --broker, a topic that exists stays where it is. */
static bool is_written(const struct topic_place *place, const struct topic_place *model,
                       const struct create_options *options)
{
    if (options->broker != NULL || model == NULL) {
        return broker_chosen(place->broker, options->broker);
    }
    return place->state != PLACE_ABSENT && !topic_place_closed(place);
}

/* Fails without --yes if the change can delete, hide or reorder the topic's messages. */
static enum cli_exit check_effects(struct cli *cli, struct topic_places *places,
                                   const struct topic_place *model,
                                   const struct create_options *options)
{
    bool moves = false;
    bool expires = false;
    bool hides = false;
    size_t others = 0;
    for (size_t i = 0; i < places->count; i++) {
        const struct topic_place *place = &places->places[i];
        bool joins = place->state == PLACE_ABSENT || topic_place_closed(place);
        bool resized = place->state == PLACE_PRESENT && options->queues != NOT_GIVEN &&
                       options->queues != place->config.write_queues;
        moves |= is_written(place, model, options) && (joins || resized);
        others += options->broker == NULL && joins;
        if (!options->yes && place->state != PLACE_ABSENT && is_written(place, model, options)) {
            // A broker group that does not respond can get the change later, and may have messages.
            bool sooner = topic_expires_sooner(cli, place->state == PLACE_PRESENT ? place : model,
                                               options->attributes);
            bool cuts = resized && !place->drains && options->queues < place->config.read_queues;
            bool holds = (sooner || cuts) && topic_may_hold_messages(cli, places->topic, place);
            expires |= sooner && holds;
            hides |= cuts && holds;
        }
    }
    bool reorders = false;
    if (moves && topic_may_have_keys(&model->config)) {
        topic_places_survey(cli, places);
        for (size_t i = 0; i < places->count && !options->yes && !reorders; i++) {
            reorders = topic_may_hold_messages(cli, places->topic, &places->places[i]);
        }
        cli_fail(cli, CLI_OK, KEYS_MOVE, places->topic);
    }
    if (others > 0) {
        cli_fail(cli, CLI_OK, "%s stays on %zu of %zu broker groups%s", places->topic,
                 places->count - others, places->count,
                 cli_hint(cli, "; `raftmq topic expand` puts it on more"));
    }
    if (!expires && !hides && !reorders) {
        return CLI_OK;
    }
    return cli_fail(cli, cli->dry_run ? CLI_OK : CLI_FAILED,
                    "%s: topic %s exists, and this %s; confirm with --yes",
                    cli->dry_run ? "warning" : "nothing was changed", places->topic,
                    expires ? "deletes its messages sooner, also unread ones"
                    : hides ? "hides the messages of its removed queues"
                            : "can reorder its messages");
}

static bool will_have_window(const struct topic_place *model, const struct create_options *options)
{
    bool has = model != NULL && topic_attribute(&model->config, "unique.key.window").size > 0;
    struct slice rest = slice_text(options->attributes == NULL ? "" : options->attributes);
    for (struct slice change; config_next_item(&rest, ',', &change);) {
        has = slice_starts_with(change, "+unique.key.window=") ||
              (has && !slice_starts_with(change, "-unique.key.window"));
    }
    return has;
}

static void tell_deduplication(struct cli *cli, struct topic_places *places,
                               const struct topic_place *model,
                               const struct create_options *options)
{
    if (model != NULL && !broker_chosen(model->broker, options->broker)) {
        topic_tell_homes_stay(cli, places->topic, &model->config);
    }
    if (!will_have_window(model, options)) {
        return;
    }
    size_t holders = 0;
    topic_places_survey(cli, places);
    for (size_t i = 0; i < places->count; i++) {
        const struct topic_place *place = &places->places[i];
        holders += is_written(place, model, options) || place->holding == HOLDS ||
                   (place->state == PLACE_PRESENT && !topic_place_closed(place));
    }
    if (holders > 1) {
        cli_fail(cli, CLI_OK, WINDOW_IS_PER_GROUP, places->topic);
    }
}

static enum cli_exit create_in(struct cli *cli, struct topic_places *places,
                               const struct create_options *options, json_t *rows)
{
    struct topic_place *named =
        options->broker == NULL ? NULL : topic_places_find(places, options->broker);
    enum cli_exit worst = named == NULL ? CLI_OK : topic_place_read(cli, places->topic, named);
    const struct topic_place *model = named;
    if (worst == CLI_OK &&
        (named == NULL || named->state == PLACE_ABSENT || topic_place_closed(named))) {
        topic_places_survey(cli, places);
        worst = topic_places_model(cli, places, &model);
        worst = worst == CLI_OK && named != NULL ? topic_place_check_staying(cli, named) : worst;
    }
    worst = worst == CLI_OK && model != NULL ? check_effects(cli, places, model, options) : worst;
    if (worst != CLI_OK) {
        return worst;
    }
    tell_deduplication(cli, places, model, options);
    struct spread spread;
    spread_init(&spread);
    bool spreads = named == NULL && model == NULL;
    for (size_t i = 0; i < places->count; i++) {
        struct topic_place *place = &places->places[i];
        enum cli_exit code = CLI_OK;
        if (broker_is_down(place->broker)) {
            continue;
        }
        if (is_written(place, model, options) && place->state == PLACE_UNKNOWN) {
            code = topic_place_read(cli, places->topic, place); // This time it says why not.
        }
        if (code == CLI_OK && is_written(place, model, options)) {
            code = create_at(cli, places, place, model, options, rows);
        }
        if (code == CLI_OK) {
            spread_note_reached(&spread, place->broker);
        }
        spreads &= code == CLI_OK || code == CLI_UNREACHABLE;
        worst = code != CLI_OK ? code : worst;
    }
    spreads = spreads && spread_to_rest(cli, &spread, SPREAD_NEW_TOPIC, slice_text(places->topic));
    spread_close(&spread);
    const char *consequence =
        spreads         ? "the creation is pending"
        : model == NULL ? "create the topic again with -b when the group is back"
                        : "if it has the topic, create the topic again when the group is back";
    for (size_t i = 0; i < places->count; i++) {
        const struct topic_place *place = &places->places[i];
        if (broker_is_down(place->broker) && is_written(place, model, options)) {
            worst = tell_down(cli, place->broker, consequence);
        }
    }
    return worst;
}

/* Appends --type to the changes of attributes. */
static const char *const types[] = {"NORMAL",   "FIFO", "DELAY", "TRANSACTION",
                                    "PRIORITY", "LITE", "MIXED"};

/* A further name that is more likely the value of a forgotten option. */
static enum cli_exit check_not_stray(struct cli *cli, const char *name)
{
    const char *option = name[strspn(name, "0123456789")] == '\0' ? "--queues" : NULL;
    for (size_t i = 0; i < OUTPUT_COUNT(types); i++) {
        option = strcasecmp(name, types[i]) == 0 ? "--type" : option;
    }
    return option == NULL
               ? CLI_OK
               : cli_fail(cli, CLI_USAGE,
                          "did you mean %s %s? To create a topic of that name, give it first",
                          option, name);
}

static enum cli_exit put_type(struct cli *cli, const char *type, struct buf *changes)
{
    if (strstr(buf_text(changes), "message.type") != NULL) {
        return cli_fail(cli, CLI_USAGE, "give either --type or the attribute message.type");
    }
    for (size_t i = 0; i < OUTPUT_COUNT(types); i++) {
        if (strcasecmp(type, types[i]) == 0) {
            buf_printf(changes, "%s+message.type=%s", changes->size == 0 ? "" : ",", types[i]);
            return CLI_OK;
        }
    }
    return cli_fail(cli, CLI_USAGE,
                    "--type: expected normal, fifo, delay, transaction, priority, lite or mixed, "
                    "not \"%s\"",
                    type);
}

/* Appends --retention to the changes of attributes. */
static enum cli_exit put_retention(struct cli *cli, const struct create_options *options,
                                   struct buf *changes)
{
    const char *given = options->attributes == NULL ? "" : options->attributes;
    bool unlimited = strcmp(options->retention, "unlimited") == 0;
    bool removes = strcmp(options->retention, "default") == 0;
    int64_t ms = 0;
    char value[RESERVE_TEXT_SIZE];
    const char *doubt = duration_doubt(options->retention);
    if (doubt != NULL) {
        return cli_fail(cli, CLI_USAGE, "--retention %s: %s", options->retention, doubt);
    }
    if (!unlimited && !removes && (!duration_parse(options->retention, &ms) || ms <= 0)) {
        return cli_fail(cli, CLI_USAGE,
                        "--retention takes a duration with its unit, such as 36h or 90d, or "
                        "unlimited, or default");
    }
    if (strstr(given, TOPIC_RESERVE_TIME) != NULL) {
        return cli_fail(cli, CLI_USAGE, "give either --retention or the attribute reserve.time");
    }
    reserve_time_format(unlimited ? RESERVE_UNLIMITED : (uint64_t)ms, value);
    buf_printf(changes, "%s%s%s", changes->size == 0 ? "" : ",",
               removes ? "-" TOPIC_RESERVE_TIME : "+" TOPIC_RESERVE_TIME "=", removes ? "" : value);
    return CLI_OK;
}

static void tell_retention(struct cli *cli, const char *topic, uint64_t retention_ms,
                           const json_t *rows)
{
    json_int_t expiring = 0;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        expiring += json_member_number(json_array_get(rows, i), "expiring");
    }
    json_t *age = json_duration((json_int_t)retention_ms);
    cli_fail(cli, CLI_OK, "messages of %s %s deleted after %s; %lld are older now", topic,
             cli->dry_run ? "would be" : "are", json_string_value(age), expiring);
    json_decref(age);
}

/* Appends its rows to `all`. */
static enum cli_exit create(struct cli *cli, const struct create_options *options,
                            const char *topic, json_t *all)
{
    struct topic_places places;
    enum cli_exit code = topic_places_open(cli, topic, options->broker, &places);
    json_t *rows = json_array();
    places.creates = true;
    code = code == CLI_OK ? create_in(cli, &places, options, rows) : code;
    uint64_t retention_ms;
    if (json_array_size(rows) > 0 && (!cli->json || cli->on_behalf != NULL) &&
        retention_of_changes(options->attributes, (struct slice){}, &retention_ms) &&
        retention_ms != RESERVE_DEFAULT && retention_ms != RESERVE_UNLIMITED) {
        tell_retention(cli, topic, retention_ms, rows);
    }
    json_array_extend(all, rows);
    json_decref(rows);
    topic_places_close(&places);
    return code;
}

static bool is_repeated(char **names, size_t at)
{
    size_t first = 0;
    while (strcmp(names[first], names[at]) != 0) {
        first++;
    }
    return first < at;
}

/* A topic that fails does not keep the others from being created. */
static enum cli_exit create_all(struct cli *cli, const struct create_options *options, char **names)
{
    enum cli_exit worst = CLI_OK;
    json_t *rows = json_array();
    for (size_t i = 0; names[i] != NULL; i++) {
        progress_note("began the topics up to %s", names[i]);
        enum cli_exit code = is_repeated(names, i) ? CLI_OK : create(cli, options, names[i], rows);
        if (code != CLI_OK && names[1] != NULL) {
            cli_fail(cli, CLI_OK, "the command failed for topic %s", names[i]);
        }
        worst = code != CLI_OK && worst != CLI_FAILED ? code : worst;
    }
    bool expires = false;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        expires |= json_object_get(json_array_get(rows, i), "expiring") != NULL;
    }
    output_changes(cli, rows, created_columns, OUTPUT_COUNT(created_columns) - !expires);
    return worst;
}

static enum cli_exit run_create(struct cli *cli, const void *opaque, char **arguments)
{
    struct create_options options = *(const struct create_options *)opaque;
    struct buf changes = {};
    buf_put_slice(&changes, slice_text(options.attributes));
    enum cli_exit code =
        options.retention == NULL ? CLI_OK : put_retention(cli, &options, &changes);
    code = code == CLI_OK && options.type != NULL ? put_type(cli, options.type, &changes) : code;
    options.attributes = changes.size > 0 ? buf_text(&changes) : options.attributes;
    if (code == CLI_OK && options.order && options.no_order) {
        code = cli_fail(cli, CLI_USAGE, "only one of --order and --no-order can be");
    }
    for (char **name = arguments; code == CLI_OK && *name != NULL; name++) {
        code = topic_name_check(cli, *name);
        code = code == CLI_OK && name != arguments ? check_not_stray(cli, *name) : code;
    }
    code = code == CLI_OK ? create_all(cli, &options, arguments) : code;
    buf_close(&changes);
    return code;
}

const struct cli_command topic_commands[] = {
    {
        .noun = "topic",
        .verb = "create",
        .arguments = "TOPIC...",
        .summary = "Create or update topics",
        .notes =
            "A new topic is created on every broker group. An existing topic stays where it is,\n"
            "and only the given options change. --broker puts it on a further broker group, with\n"
            "its settings and those of its consumer groups. Removed queues stay readable until\n"
            "they are drained. EXPIRING counts the messages that are older than a new retention.\n"
            "If the topic has messages, a shorter retention needs --yes, and so does a change of\n"
            "its queues that can move ordering keys.\n",
        .flags = create_flags,
        .defaults = &create_defaults,
        .options_size = sizeof create_defaults,
        .arguments_min = 1,
        .arguments_max = TOPICS_MAX,
        .run = run_create,
        .preview = run_create,
    },
    {
        .noun = "topic",
        .verb = "list",
        .arguments = "",
        .summary = "List topics with their messages, size, rate and lag",
        .notes =
            "RATE is messages per second in the last minute. LAG is that of the consumer group\n"
            "that is furthest behind. JSON has each broker group's share under `brokers`.\n",
        .flags = topic_list_flags,
        .options_size = sizeof(struct topic_list_options),
        .run = run_topic_list,
    },
    {
        .noun = "topic",
        .verb = "describe",
        .arguments = "TOPIC",
        .summary = "Show a topic's queues, attributes and consumer groups",
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_topic_describe,
    },
    {
        .noun = "topic",
        .verb = "delete",
        .arguments = "TOPIC",
        .summary = "Delete a topic with all its messages",
        .notes =
            "Delayed messages are deleted too, and PENDING half messages can no longer commit.\n"
            "On a terminal, it asks before it deletes messages.\n"
            "`raftmq topic withdraw` takes a topic off a broker group without losing messages.\n",
        .flags = topic_delete_flags,
        .options_size = sizeof(struct topic_delete_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_topic_delete,
        .preview = run_topic_delete,
    },
    {.noun = NULL},
};
