/* raftmq message: send one, take it back, get one by its id, find some by key. What a consumer does
 * is in admin_message_pop.c. */
#include "admin/commands/admin_message.h"
#include "admin/cluster/fan_out.h"
#include "admin/cluster/key_walk.h"
#include "admin/format/message_json.h"
#include "admin/format/output.h"
#include "admin/format/time_text.h"
#include "common/base/base64url.h"
#include "common/base/clock.h"
#include "common/base/decimal.h"
#include "common/base/random.h"
#include "common/remoting/codes.h"
#include "common/remoting/message.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"
#include "common/remoting/response_status.h"
#include "common/remoting/send_header.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct send_options {
    const char *tags;
    const char *keys;
    const char *broker;
    int64_t queue_id; /* -1: the broker chooses. */
    int64_t delay_level;
    int64_t delay_ms;
    const char *deliver_at;
    bool lines;
    struct cli_list properties;
};

enum { DELAY_LEVEL_MAX = 1024, ACKS_MAX = 1024, FOUND_MAX = 100000 };

static const struct send_options send_defaults = {.queue_id = -1};

static const struct cli_flag send_flags[] = {
    {'T', "tag", CLI_TEXT, "TAG", "tag of the message", offsetof(struct send_options, tags), 0, 0},
    {'k', "keys", CLI_TEXT, "KEYS", "message keys, separated by spaces",
     offsetof(struct send_options, keys), 0, 0},
    {'P', "property", CLI_LIST, "NAME=VALUE", "a property of the message; may be repeated",
     offsetof(struct send_options, properties), 0, 0},
    {'b', "broker", CLI_TEXT, "BROKER", "broker group (default: the first that has the topic)",
     offsetof(struct send_options, broker), 0, 0},
    {'q', "queue", CLI_NUMBER, "ID", "queue (default: chosen by the broker)",
     offsetof(struct send_options, queue_id), -1, QUEUES_PER_TOPIC_MAX - 1},
    {'l', "delay-level", CLI_NUMBER, "LEVEL", "delay by this level of messageDelayLevel",
     offsetof(struct send_options, delay_level), 1, DELAY_LEVEL_MAX},
    {'d', "delay-ms", CLI_NUMBER, "MS", "delay by this time",
     offsetof(struct send_options, delay_ms), 1, INT64_MAX},
    {'a', "deliver-at", CLI_TEXT, "TIME", "deliver at this time",
     offsetof(struct send_options, deliver_at), 0, 0},
    {'L', "lines", CLI_SWITCH, NULL, "send each non-empty line of standard input as a message",
     offsetof(struct send_options, lines), 0, 0},
    {0},
};

struct query_options {
    int64_t max;
    int64_t since_s; /* 0: however old. */
    bool unique;
    struct match_options match;
    struct search_options search;
};

static const struct query_options query_defaults = {.max = 32};

static const struct cli_flag query_flags[] = {
    {'m', "max", CLI_NUMBER, "COUNT", "maximum per broker group (default: 32)",
     offsetof(struct query_options, max), 1, FOUND_MAX},
    {'s', "since", CLI_NUMBER, "SECONDS", "only messages stored within this time",
     offsetof(struct query_options, since_s), 1, INT32_MAX},
    {'w', "time", CLI_TEXT, "TIME", "only messages stored from this time on",
     offsetof(struct query_options, match.from), 0, 0},
    MATCH_FLAGS(struct query_options),
    {'u', "unique", CLI_SWITCH, NULL, "treat KEY as a producer-assigned message id",
     offsetof(struct query_options, unique), 0, 0},
    SEARCH_FLAGS(struct query_options),
    {0},
};

static const struct pop_options pop_defaults = {.max = RAFTMQ_RECEIVE_MAX, .hidden_ms = 60000};

static const struct cli_flag pop_flags[] = {
    {'m', "max", CLI_NUMBER, "COUNT", "maximum number of messages (default: 32)",
     offsetof(struct pop_options, max), 1, RAFTMQ_RECEIVE_MAX},
    {'i', "invisible-ms", CLI_NUMBER, "MS", "invisibility timeout (default: 60000)",
     offsetof(struct pop_options, hidden_ms), 1, INT64_MAX},
    {'w', "wait-ms", CLI_NUMBER, "MS", "time to wait for messages (default: 0)",
     offsetof(struct pop_options, wait_ms), 0, INT64_MAX},
    {'e', "tags", CLI_TEXT, "TAGS", "only messages with one of these tags: \"a || b\"",
     offsetof(struct pop_options, tags), 0, 0},
    {'s', "sql", CLI_TEXT, "CONDITION", "only messages that match this SQL92 condition",
     offsetof(struct pop_options, sql), 0, 0},
    {'l', "last", CLI_SWITCH, NULL, "start a new group at the end of the topic",
     offsetof(struct pop_options, last), 0, 0},
    {'a', "ack", CLI_SWITCH, NULL, "acknowledge the messages after printing them",
     offsetof(struct pop_options, ack), 0, 0},
    {0},
};

static const struct column sent_members[] = {
    {"message id", "id"},          {"offset id", "offsetId"},
    {"broker", "broker"},          {"queue", "queue"},
    {"offset", "offset"},          {"recall handle", "recallHandle"},
    {"send status", "sendStatus"},
};

static const struct column found_columns[] = {
    {"OFFSET ID", "offsetId"}, {"QUEUE", "queue"},      {"OFFSET", "offset"}, {"TAG", "tag"},
    {"KEYS", "keys"},          {"STORED", "storeTime"}, {"SIZE", "bodySize"}};

/* --- Sending ------------------------------------------------------------------------------ */

/* Choose where to send: the named broker, or the first in the route that can be written to. */
static const struct broker_data *choose(const struct route *route, const char *name)
{
    for (size_t i = 0; i < route->route.queue_count; i++) {
        const struct queue_data *queue = &route->route.queues[i];
        const struct broker_data *broker = route_broker(route, queue->broker);
        if (broker != NULL && (queue->perm & PERM_WRITE) != 0 && broker_chosen(broker, name)) {
            return broker;
        }
    }
    return NULL;
}

static void random_id_format(char id[33])
{
    struct random random = random_system();
    snprintf(id, 33, "%016" PRIX64 "%016" PRIX64, random_next(&random), random_next(&random));
}

static enum cli_exit print_sent(struct cli *cli, const struct broker_data *broker, const char *id,
                                const struct command *response)
{
    struct slice offset_id = {0};
    struct slice handle = {0};
    int64_t queue_offset = -1;
    int32_t queue_id = -1;
    if (!command_find(response, "msgId", &offset_id) ||
        command_i64(response, "queueOffset", true, &queue_offset) != STATUS_OK ||
        command_i32(response, "queueId", true, &queue_id) != STATUS_OK) {
        return cli_nonsense(cli, broker->name);
    }
    // The names of RocketMQ's SendStatus.
    const char *status =
        response->code == RESPONSE_SUCCESS ? "SEND_OK" : response_code_name(response->code);
    json_t *sent = json_pack("{s:s, s:o, s:o, s:i, s:I, s:s}", "id", id, "offsetId",
                             json_slice(offset_id), "broker", json_slice(broker->name), "queue",
                             queue_id, "offset", (json_int_t)queue_offset, "sendStatus", status);
    if (command_find(response, "recallHandle", &handle) && handle.size > 0) {
        json_object_set_new(sent, "recallHandle", json_slice(handle));
    }
    output_object(cli, sent, sent_members, OUTPUT_COUNT(sent_members));
    return CLI_OK;
}

/* At most one of the three is there. */
static void add_delay(const struct send_options *options, int64_t deliver_ms,
                      struct buf *properties)
{
    const struct {
        const char *name;
        int64_t value;
    } delays[] = {
        {PROPERTY_DELAY, options->delay_level},
        {PROPERTY_TIMER_DELAY_MS, options->delay_ms},
        {PROPERTY_TIMER_DELIVER_MS, deliver_ms},
    };
    for (size_t i = 0; i < OUTPUT_COUNT(delays); i++) {
        if (delays[i].value > 0) {
            char text[DECIMAL_SIZE_MAX];
            size_t size = decimal_format(delays[i].value, text);
            properties_append(properties, 0, delays[i].name, slice_of(text, size));
        }
    }
}

static enum cli_exit send(struct cli *cli, const struct send_options *options, int64_t deliver_ms,
                          const struct broker_data *broker, const char *topic, struct slice body)
{
    char id[33];
    struct command request;
    struct buf properties = {0};
    struct cli_reply reply = {0};
    random_id_format(id);
    properties_append(&properties, 0, PROPERTY_UNIQUE_KEY, slice_text(id));
    if (options->tags != NULL) {
        properties_append(&properties, 0, PROPERTY_TAGS, slice_text(options->tags));
    }
    if (options->keys != NULL) {
        properties_append(&properties, 0, PROPERTY_KEYS, slice_text(options->keys));
    }
    for (size_t i = 0; i < options->properties.count; i++) {
        const char *pair = options->properties.items[i];
        char *name = mem_copy_text(slice_of(pair, strcspn(pair, "=")));
        properties_append(&properties, 0, name, slice_text(pair + strlen(name) + 1));
        free(name);
    }
    add_delay(options, deliver_ms, &properties);
    command_init_request(&request, REQUEST_SEND_MESSAGE_V2, 1);
    struct send_numbers numbers;
    const struct send_header header = {
        .producer_group = slice_text("raftmq-admin"),
        .topic = slice_text(topic),
        .default_topic = slice_text(TOPIC_DEFAULT),
        .default_queue_count = 4,
        .queue_id = (int32_t)options->queue_id,
        .born_time_ms = (int64_t)clock_wall_ms(clock_system()),
        .properties = buf_slice(&properties),
        .max_reconsume_times = -1,
    };
    send_header_encode(&header, &numbers, &request);
    request.body = body;
    enum cli_exit code = call_leader_once(cli, broker, &request, &reply);
    if (code == CLI_OK && !is_stored(&reply.command)) {
        code = cli_refused(cli, broker->name, &reply.command);
    } else if (code == CLI_OK) {
        code = print_sent(cli, broker, id, &reply.command);
    }
    cli_reply_close(&reply);
    buf_close(&properties);
    return code;
}

/* Read a line without its ending, or everything. Stops just beyond the largest body. */
static void read_body(bool line, struct buf *body)
{
    buf_clear(body);
    for (int c; body->size <= MESSAGE_BODY_MAX && (c = getchar_unlocked()) != EOF;) {
        if (line && c == '\n') {
            body->size -= body->size > 0 && body->data[body->size - 1] == '\r';
            return;
        }
        buf_put_u8(body, (uint8_t)c);
    }
}

static enum cli_exit send_input(struct cli *cli, const struct send_options *options,
                                int64_t deliver_ms, const struct broker_data *broker,
                                const char *topic)
{
    struct buf body = {0};
    enum cli_exit code = CLI_OK;
    size_t line = 0;
    for (; code == CLI_OK && !feof(stdin); line++) {
        read_body(options->lines, &body);
        if (ferror(stdin)) {
            code = cli_fail(cli, CLI_FAILED, "cannot read standard input: %s", strerror(errno));
        } else if (body.size > MESSAGE_BODY_MAX) {
            code =
                cli_fail(cli, CLI_FAILED, "the message is larger than %d bytes", MESSAGE_BODY_MAX);
        } else if (body.size > 0) {
            code = send(cli, options, deliver_ms, broker, topic, buf_slice(&body));
        } else if (!options->lines) {
            code = cli_fail(cli, CLI_USAGE, "no BODY was given and standard input is empty");
        }
    }
    buf_close(&body);
    return code == CLI_OK || !options->lines
               ? code
               : cli_fail(cli, code, "stopped at line %zu; the earlier lines were sent", line);
}

static enum cli_exit tell_nowhere(struct cli *cli, const char *broker, const char *topic)
{
    const char *next = "`raftmq topic list` shows where it is, and its permission";
    return broker == NULL
               ? cli_fail(cli, CLI_NOT_FOUND, "no broker group takes messages of %s; %s", topic,
                          next)
               : cli_fail(cli, CLI_NOT_FOUND, "broker group %s takes no messages of %s; %s", broker,
                          topic, next);
}

static enum cli_exit check_properties(struct cli *cli, const struct send_options *options)
{
    static const char *const own[] = {
        PROPERTY_UNIQUE_KEY, PROPERTY_TAGS,           PROPERTY_KEYS,
        PROPERTY_DELAY,      PROPERTY_TIMER_DELAY_MS, PROPERTY_TIMER_DELIVER_MS,
        "TRAN_MSG"};
    bool clean =
        properties_clean(slice_text(options->tags)) && properties_clean(slice_text(options->keys));
    for (size_t i = 0; i < options->properties.count; i++) {
        const char *pair = options->properties.items[i];
        struct slice name = slice_of(pair, strcspn(pair, "="));
        if (name.size == 0 || name.size + 1 >= strlen(pair)) {
            return cli_fail(cli, CLI_USAGE, "--property: expected NAME=VALUE, not \"%s\"", pair);
        }
        for (size_t k = 0; k < OUTPUT_COUNT(own); k++) {
            if (slice_equals_text(name, own[k])) {
                return cli_fail(cli, CLI_USAGE,
                                "--property: %s is set by the command or its options", own[k]);
            }
        }
        clean &= properties_clean(slice_text(pair));
    }
    return clean ? CLI_OK
                 : cli_fail(cli, CLI_USAGE, "a tag, key or property cannot hold the bytes 1 and 2");
}

static enum cli_exit run_send(struct cli *cli, const void *opaque, char **arguments)
{
    const struct send_options *options = opaque;
    struct route route;
    int64_t deliver_ms = 0;
    const char *body = arguments[1];
    if (body == NULL ? !options->lines && isatty(STDIN_FILENO) : options->lines) {
        return cli_fail(cli, CLI_USAGE, "give either BODY or messages on standard input");
    }
    if (body != NULL && strlen(body) > MESSAGE_BODY_MAX) {
        return cli_fail(cli, CLI_USAGE, "the message is too large");
    }
    if ((options->delay_level > 0) + (options->delay_ms > 0) + (options->deliver_at != NULL) > 1) {
        return cli_fail(cli, CLI_USAGE,
                        "only one of --delay-level, --delay-ms and --deliver-at can be");
    }
    if (check_properties(cli, options) != CLI_OK ||
        cli_time_or_number(cli, "deliver-at", options->deliver_at, TIME_FUTURE, &deliver_ms) !=
            CLI_OK) {
        return CLI_USAGE;
    }
    enum cli_exit code = route_find(cli, arguments[0], &route);
    if (code == CLI_OK) {
        const struct broker_data *broker = choose(&route, options->broker);
        if (broker == NULL) {
            code = tell_nowhere(cli, options->broker, arguments[0]);
        } else if (body == NULL) {
            code = send_input(cli, options, deliver_ms, broker, arguments[0]);
        } else {
            code = send(cli, options, deliver_ms, broker, arguments[0], slice_text(body));
        }
    }
    route_close(&route);
    return code;
}

/* The leader asks each broker group that may have a copy, and fails without its response. While
 * producers can create topics, that is every group. */
static enum cli_exit reach_holders(struct cli *cli, const char *topic)
{
    struct fan_out fan;
    struct route route;
    struct command request;
    struct cli_reply reply = {0};
    bool creates = false;
    (void)route_read(cli, TOPIC_DEFAULT, &route, &creates);
    route_close(&route);
    if (creates) {
        fan_open(cli, &fan, NULL);
    } else {
        fan_open_topic(cli, &fan, topic, NULL);
    }
    command_init_request(&request, REQUEST_GET_TOPIC_CONFIG, 1);
    command_add(&request, "topic", slice_text(topic));
    FAN_OUT(group, &fan)
    {
        fan_note(&fan, call_leader(cli, group, &request, &reply));
    }
    enum cli_exit code = fan_end(&fan, "it may have a copy of the message");
    cli_reply_close(&reply);
    fan_close(&fan);
    return code;
}

/* The handle is base64url of "v1 TOPIC BROKER ...". */
static enum cli_exit rehearse_recall(struct cli *cli, const char *topic, const char *handle)
{
    struct buf text = {0};
    char broker[NAME_MAX_SIZE + 1];
    bool valid = base64url_decode(slice_text(handle), &text) &&
                 sscanf(buf_text(&text), "v1 %*s %255s", broker) == 1;
    buf_close(&text);
    if (!valid) {
        return cli_fail(cli, CLI_USAGE, "the topic or the recall handle is not valid");
    }
    struct fan_out fan;
    struct command request;
    struct cli_reply reply = {0};
    command_init_request(&request, REQUEST_RECALL_MESSAGE, 1);
    command_add(&request, "topic", slice_text(topic));
    command_add(&request, "recallHandle", slice_text(handle));
    fan_open_topic(cli, &fan, topic, broker);
    FAN_OUT(group, &fan)
    {
        fan_note(&fan, ask_leader(cli, group, &request, &reply));
    }
    enum cli_exit code = fan_end(&fan, "it has the message");
    cli_reply_close(&reply);
    fan_close(&fan);
    return code == CLI_OK && !cli->unchecked ? reach_holders(cli, topic) : code;
}

static enum cli_exit run_recall(struct cli *cli, const void *options, char **arguments)
{
    static const struct column members[] = {{"topic", "topic"}, {"result", "result"}};
    (void)options;
    struct raftmq_error error;
    enum cli_exit code = topic_check(cli, arguments[0]);
    if (code == CLI_OK && cli->dry_run) {
        code = rehearse_recall(cli, arguments[0], arguments[1]);
    } else if (code == CLI_OK &&
               raftmq_recall(cli->client, arguments[0], arguments[1], 0, &error) != RAFTMQ_OK) {
        code = cli_client_failed(cli, &error);
    }
    if (code == CLI_OK) {
        output_object(cli,
                      json_pack("{s:s, s:s}", "topic", arguments[0], "result",
                                cli->dry_run ? "would be recalled, unless it is due" : "recalled"),
                      members, OUTPUT_COUNT(members));
    }
    return code;
}

/* --- Showing ------------------------------------------------------------------------------ */

struct get_options {
    const char *broker;
};

static const struct cli_flag get_flags[] = {
    {'b', "broker", CLI_TEXT, "BROKER",
     "ask this broker group instead of the IPv4 address in the id",
     offsetof(struct get_options, broker), 0, 0},
    {0},
};

/* Choose the broker to ask. *host starts as the address in the id. */
static enum cli_exit locate(struct cli *cli, const char *name, struct host *host)
{
    struct brokers brokers;
    if (name == NULL) {
        return host->address != 0
                   ? CLI_OK
                   : cli_fail(cli, CLI_USAGE,
                              "the id holds no address; name the broker group with --broker");
    }
    enum cli_exit code = brokers_find(cli, &brokers);
    if (code == CLI_OK) {
        code = broker_check(cli, &brokers, name);
    }
    if (code == CLI_OK && broker_is_down(brokers_group(&brokers, name))) {
        code = tell_down(cli, brokers_group(&brokers, name), "the message cannot be read");
    } else if (code == CLI_OK && !broker_host(brokers_group(&brokers, name), host)) {
        code = cli_nonsense(cli, slice_text("nameserver"));
    }
    brokers_close(&brokers);
    return code;
}

static enum cli_exit run_get(struct cli *cli, const void *opaque, char **arguments)
{
    const struct get_options *options = opaque;
    struct host host;
    int64_t offset;
    if (offset_message_id_parse(slice_text(arguments[0]), &host, &offset) != STATUS_OK) {
        return cli_fail(cli, CLI_USAGE,
                        "an offset id has 32 hex digits; for the id that a producer "
                        "gave use `raftmq message query --unique TOPIC ID`");
    }
    enum cli_exit code = locate(cli, options->broker, &host);
    if (code != CLI_OK) {
        return code;
    }
    struct command request;
    struct buf scratch = {0};
    struct buf address = {0};
    struct cli_reply reply = {0};
    struct message message;
    size_t size;
    buf_reserve(&scratch, 64);
    command_init_request(&request, REQUEST_VIEW_MESSAGE_BY_ID, 1);
    command_add_i64(&request, "offset", offset, &scratch);
    command_add(&request, "msgId", slice_text(arguments[0]));
    host_format(host, &address);
    if (!cli_call(cli, buf_text(&address), &request, &reply)) {
        code = cli_fail(cli, CLI_UNREACHABLE,
                        "%s, which the id names: %s; other replicas may have the message: "
                        "`raftmq message query TOPIC KEY`",
                        buf_text(&address), reply.error.remark);
    } else if (response_status(&reply.command) == STATUS_CORRUPT) {
        code = cli_fail(cli, CLI_FAILED,
                        "%s has a corrupt copy of the message; try other replicas: `raftmq message "
                        "query TOPIC KEY`",
                        buf_text(&address));
    } else if (reply.command.code == RESPONSE_SYSTEM_ERROR) {
        code =
            cli_fail(cli, CLI_NOT_FOUND, "no such message: %.*s", SLICE_ARGS(reply.command.remark));
    } else if (reply.command.code != RESPONSE_SUCCESS) {
        code = cli_refused(cli, slice_text("broker"), &reply.command);
    } else if (message_decode(reply.command.body, &message, &size) != STATUS_OK) {
        code = cli_nonsense(cli, slice_text("broker"));
    } else {
        output_object(cli, message_json(&message), message_members, MESSAGE_MEMBER_COUNT);
    }
    cli_reply_close(&reply);
    buf_close(&scratch);
    buf_close(&address);
    return code;
}

static enum cli_exit tell_none(struct cli *cli, const struct key_walk *walk,
                               const struct lookup *lookup)
{
    const struct message_match *match = lookup->match;
    bool narrowed = match_filters(match) || match->from_ms > 0 || match->until_ms < INT64_MAX;
    if (key_walk_is_complete(walk) && match->unreadable == 0) {
        return cli_fail(cli, CLI_NOT_FOUND, "no %smessage of %s has the key %s%s",
                        walk->cursor == NULL ? "" : "further ", lookup->topic, lookup->key,
                        narrowed ? " and matches the filter" : "");
    }
    output_rows(cli, json_array(), found_columns, OUTPUT_COUNT(found_columns));
    return cli_fail(cli, walk->fan.code == CLI_OK ? CLI_DEGRADED : walk->fan.code,
                    "nothing was found, but the search is incomplete");
}

static enum cli_exit run_query(struct cli *cli, const void *opaque, char **arguments)
{
    const struct query_options *options = opaque;
    struct message_match match;
    struct key_walk walk;
    const struct lookup lookup = {.topic = arguments[0],
                                  .key = arguments[1],
                                  .unique = options->unique,
                                  .max = options->max,
                                  .match = &match};
    if (match_open(cli, &options->match, &match) != CLI_OK) {
        return CLI_USAGE;
    }
    int64_t since_ms = (int64_t)clock_wall_ms(clock_system()) - (options->since_s * 1000);
    if (options->since_s > 0 && since_ms > match.from_ms) {
        match.from_ms = since_ms;
    }
    json_t *rows = json_array();
    key_walk_open(cli, &walk, lookup.topic, &options->search);
    FAN_OUT(group, &walk.fan)
    {
        key_walk_visit(&walk, group, &lookup, rows);
    }
    enum cli_exit code = key_walk_end(&walk);
    key_walk_tell_cursor(&walk, rows);
    if (json_array_size(rows) > 0) {
        output_rows(cli, json_incref(rows), found_columns, OUTPUT_COUNT(found_columns));
    } else if (fan_has_result(&walk.fan)) {
        code = tell_none(cli, &walk, &lookup);
    }
    json_decref(rows);
    key_walk_close(&walk);
    match_close(cli, &match);
    return code;
}

const struct cli_command message_commands[] = {
    {
        .noun = "message",
        .verb = "send",
        .arguments = "TOPIC [BODY]",
        .summary = "Send a message from the command line or standard input",
        .notes = "Without BODY, standard input is the body. Any send status means that the\n"
                 "message is stored; one other than SEND_OK names the flush or replication that\n"
                 "is incomplete. After exit status 4, the message may or may not be stored.\n",
        .flags = send_flags,
        .defaults = &send_defaults,
        .options_size = sizeof send_defaults,
        .arguments_min = 1,
        .arguments_max = 2,
        .run = run_send,
    },
    {
        .noun = "message",
        .verb = "recall",
        .arguments = "TOPIC HANDLE",
        .summary = "Cancel a timer message that is not yet due",
        .notes = "HANDLE is the recall handle that the send returned. The broker needs\n"
                 "recallMessageEnable=true. A recall may be repeated. Exit status 1 means that\n"
                 "the message's time has come, or that the handle is invalid.\n",
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_recall,
        .preview = run_recall,
    },
    {
        .noun = "message",
        .verb = "get",
        .arguments = "OFFSET-ID",
        .summary = "Show a message by its offset id",
        .flags = get_flags,
        .options_size = sizeof(struct get_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_get,
    },
    {
        .noun = "message",
        .verb = "query",
        .arguments = "TOPIC KEY",
        .summary = "Find messages by a key, a message id or an offset id",
        .notes =
            "It shows the newest matches of each broker group, and a cursor if there are more.\n"
            "Exit status 5 means that an incomplete search has found none.\n",
        .flags = query_flags,
        .defaults = &query_defaults,
        .options_size = sizeof query_defaults,
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_query,
    },
    {
        .noun = "message",
        .verb = "pop",
        .arguments = "TOPIC GROUP",
        .summary = "Receive messages from any queue as a POP consumer",
        .notes = "The messages are invisible to the rest of the group and are redelivered unless\n"
                 "`message ack` acknowledges them in time. Do not use a group that also pulls.\n"
                 "An empty result is not an error. Binary bodies are shown in hex.\n",
        .flags = pop_flags,
        .defaults = &pop_defaults,
        .options_size = sizeof pop_defaults,
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_pop,
    },
    {
        .noun = "message",
        .verb = "ack",
        .arguments = "TOPIC GROUP HANDLE...",
        .summary = "Acknowledge popped messages",
        .notes = "HANDLE is the quoted handle from `message pop`, or a message's POP_CK\n"
                 "property. Exit status 1 means that a message was already acknowledged or\n"
                 "redelivered.\n",
        .arguments_min = 3,
        .arguments_max = ACKS_MAX,
        .run = run_ack,
    },
    {.noun = NULL},
};
