/* raftmq message send, and raftmq txn send, which sends a half message and decides it. */
#include "admin/cluster/brokers.h"
#include "admin/format/input_lines.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/format/time_text.h"
#include "common/base/clock.h"
#include "common/base/decimal.h"
#include "common/base/random.h"
#include "common/remoting/codes.h"
#include "common/remoting/draft.h"
#include "common/remoting/message.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"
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
    int64_t queue_id; /* The queue to send to, or -1 to let the broker choose. */
    int64_t delay_level;
    int64_t delay_ms;
    const char *deliver_at;
    bool lines;
    struct cli_list properties;
    const char *producer_group;
    /* Send a half message. Its transaction is committed unless `rollback` or `open` is set. */
    bool half;
    bool rollback;
    bool open;
    bool commit; /* --commit has no effect, because committing is the default. */
};

enum { DELAY_LEVEL_MAX = 1024 };

static const struct send_options send_defaults = {.queue_id = -1,
                                                  .producer_group = GROUP_ADMIN_PRODUCER};
static const struct send_options txn_defaults = {
    .queue_id = -1, .producer_group = GROUP_ADMIN_PRODUCER, .half = true};

// clang-format off
#define FLAG(letter, name, type, argument, help, member, min, max)                                 \
    {letter, name, type, argument, help, offsetof(struct send_options, member), min, max}
#define MESSAGE_FLAGS                                                                              \
    FLAG('T', "tag", CLI_TEXT, "TAG", "tag of the message", tags, 0, 0),                           \
    FLAG('k', "keys", CLI_TEXT, "KEYS", "message keys, separated by spaces", keys, 0, 0),          \
    FLAG('P', "property", CLI_LIST, "NAME=VALUE", "a property of the message; may be repeated",    \
         properties, 0, 0),                                                                        \
    FLAG('b', "broker", CLI_TEXT, "BROKER",                                                        \
         "broker group (default: the first that has the topic)", broker, 0, 0),                    \
    FLAG('q', "queue", CLI_NUMBER, "ID", "queue (default: chosen by the broker)", queue_id, -1,    \
         QUEUES_PER_TOPIC_MAX - 1),                                                                \
    FLAG('L', "lines", CLI_SWITCH, NULL,                                                           \
         "send each non-empty line of standard input as a message", lines, 0, 0)
// clang-format on

static const struct cli_flag send_flags[] = {
    MESSAGE_FLAGS,
    FLAG('l', "delay-level", CLI_NUMBER, "LEVEL", "delay by this level of messageDelayLevel",
         delay_level, 1, DELAY_LEVEL_MAX),
    FLAG('d', "delay-ms", CLI_NUMBER, "MS", "delay by this time", delay_ms, 1, INT64_MAX),
    FLAG('a', "deliver-at", CLI_TEXT, "TIME", "deliver at this time", deliver_at, 0, 0),
    {},
};

static const struct cli_flag txn_flags[] = {
    FLAG('c', "commit", CLI_SWITCH, NULL, "commit it (default)", commit, 0, 0),
    FLAG('r', "rollback", CLI_SWITCH, NULL, "roll it back", rollback, 0, 0),
    FLAG('O', "open", CLI_SWITCH, NULL, "leave it undecided", open, 0, 0),
    FLAG('g', "producer-group", CLI_TEXT, "NAME",
         "its producer group (default: " GROUP_ADMIN_PRODUCER ")", producer_group, 0, 0),
    MESSAGE_FLAGS,
    {},
};

static const struct column transaction_members[] = {
    {"transaction", "transaction"},      {"state", "state"},   {"message id", "id"},
    {"producer group", "producerGroup"}, {"broker", "broker"}, {"queue", "queue"},
};

static const struct column sent_members[] = {
    {"message id", "id"},          {"offset id", "offsetId"},
    {"broker", "broker"},          {"queue", "queue"},
    {"offset", "offset"},          {"recall handle", "recallHandle"},
    {"send status", "sendStatus"},
};

/* Choose where to send: the named broker, or the first in the route that can be written to. */
static const struct broker_data *choose_writable_broker(const struct route *route, const char *name)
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
    struct slice offset_id = {};
    struct slice handle = {};
    int64_t queue_offset = -1;
    int32_t queue_id = -1;
    if (!command_find(response, "msgId", &offset_id) ||
        command_i64(response, "queueOffset", true, &queue_offset) != STATUS_OK ||
        command_i32(response, "queueId", true, &queue_id) != STATUS_OK) {
        return cli_nonsense(cli, broker->name);
    }
    // These names match RocketMQ's SendStatus enum.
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

/* Sends the commit or rollback. A decision is safe to repeat, so the request is retried after a
 * change of leader. */
static enum cli_exit decide(struct cli *cli, const struct send_options *options,
                            const struct broker_data *broker, struct draft *request)
{
    struct cli_reply reply = {};
    draft_number(request, "commitOrRollback",
                 options->rollback ? SYS_FLAG_ROLLBACK : SYS_FLAG_COMMIT);
    draft_flag(request, "fromTransactionCheck", false);
    draft_text(request, "producerGroup", slice_text(options->producer_group));
    enum cli_exit code = ask_leader(cli, broker, &request->command, &reply);
    cli_reply_close(&reply);
    return code;
}

/* Decides the transaction, unless --open was given, and prints it. `response` is the broker's
 * response to the half message. */
static enum cli_exit end_transaction(struct cli *cli, const struct send_options *options,
                                     const struct broker_data *broker, const char *topic,
                                     const char *id, const struct command *response)
{
    struct slice offset_id = {};
    struct slice half_offset = {};
    struct host host;
    int64_t position = 0;
    int32_t queue_id = -1;
    if (!command_find(response, "msgId", &offset_id) ||
        offset_message_id_parse(offset_id, &host, &position) != STATUS_OK ||
        !command_find(response, "queueOffset", &half_offset) ||
        command_i32(response, "queueId", true, &queue_id) != STATUS_OK) {
        return cli_nonsense(cli, broker->name);
    }
    struct draft request;
    struct buf name = {};
    buf_printf(&name, "%.*s:%" PRId64, SLICE_ARGS(broker->name), position);
    draft_init_json(&request, REQUEST_END_TRANSACTION, 1);
    draft_text(&request, "topic", slice_text(topic));
    draft_text(&request, "msgId", slice_text(id));
    draft_text(&request, "tranStateTableOffset", half_offset);
    draft_number(&request, "commitLogOffset", position);
    enum cli_exit code = options->open ? CLI_OK : decide(cli, options, broker, &request);
    if (code == CLI_OK) {
        const char *state = options->open       ? "pending"
                            : options->rollback ? "rolledback"
                                                : "committed";
        output_object(cli,
                      json_pack("{s:o, s:s, s:s, s:s, s:o, s:i}", "transaction",
                                json_slice(buf_slice(&name)), "state", state, "id", id,
                                "producerGroup", options->producer_group, "broker",
                                json_slice(broker->name), "queue", queue_id),
                      transaction_members, OUTPUT_COUNT(transaction_members));
    } else {
        cli_fail(cli, CLI_OK, "the half message is stored; `raftmq txn show %s` has its state",
                 buf_text(&name));
    }
    buf_close(&name);
    return code;
}

/* Appends the property for the delay option that was given. The caller has checked that there is at
 * most one. */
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
    struct buf properties = {};
    struct cli_reply reply = {};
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
    if (options->half) {
        properties_append(&properties, 0, PROPERTY_TRANSACTION_PREPARED, slice_text("true"));
        properties_append(&properties, 0, PROPERTY_PRODUCER_GROUP,
                          slice_text(options->producer_group));
    }
    command_init_request(&request, REQUEST_SEND_MESSAGE_V2, 1);
    struct send_numbers numbers;
    const struct send_header header = {
        .producer_group = slice_text(options->producer_group),
        .topic = slice_text(topic),
        .default_topic = slice_text(TOPIC_DEFAULT),
        .default_queue_count = 4,
        .queue_id = (int32_t)options->queue_id,
        .sys_flag = options->half ? SYS_FLAG_PREPARED : 0,
        .born_time_ms = (int64_t)clock_wall_ms(clock_system()),
        .properties = buf_slice(&properties),
        .max_reconsume_times = -1,
    };
    send_header_encode(&header, &numbers, &request);
    request.body = body;
    enum cli_exit code = call_leader_once(cli, broker, &request, &reply);
    if (code == CLI_OK && !is_stored(&reply.command)) {
        code = cli_refused(cli, broker->name, &reply.command);
    }
    if (code == CLI_UNREACHABLE && options->half) {
        cli_fail(cli, CLI_OK,
                 "the transaction is not committed; `raftmq txn list --producer-group %s` shows "
                 "its half message, if that was stored",
                 options->producer_group);
    } else if (code == CLI_OK && options->half) {
        code = end_transaction(cli, options, broker, topic, id, &reply.command);
    } else if (code == CLI_OK) {
        code = print_sent(cli, broker, id, &reply.command);
    }
    cli_reply_close(&reply);
    buf_close(&properties);
    return code;
}

/* Reads standard input into `body`. Stops one byte past the size limit, so that the caller can
 * detect a body that is too large. */
static void read_all(struct buf *body)
{
    flockfile(stdin);
    for (int c; body->size <= MESSAGE_BODY_MAX && (c = getchar_unlocked()) != EOF;) {
        buf_put_u8(body, (uint8_t)c);
    }
    funlockfile(stdin);
}

static enum cli_exit send_input(struct cli *cli, const struct send_options *options,
                                int64_t deliver_ms, const struct broker_data *broker,
                                const char *topic)
{
    struct buf body = {};
    struct input_lines lines = {.file = stdin, .size_max = MESSAGE_BODY_MAX};
    enum cli_exit code = CLI_OK;
    bool empty = true;
    while (code == CLI_OK && !(options->lines ? lines.ended : feof(stdin))) {
        if (options->lines) {
            input_lines_next(&lines, &body);
        } else {
            read_all(&body);
        }
        if (ferror(stdin)) {
            code = cli_fail(cli, CLI_FAILED, "cannot read standard input: %s", strerror(errno));
        } else if (lines.wide_encoding != NULL) {
            code = cli_fail(cli, CLI_USAGE,
                            "standard input is %s, and nothing was sent; convert it with `iconv "
                            "-f %s -t UTF-8`",
                            lines.wide_encoding, lines.wide_encoding);
        } else if (body.size > MESSAGE_BODY_MAX) {
            code =
                cli_fail(cli, CLI_FAILED, "the message is larger than %d bytes", MESSAGE_BODY_MAX);
        } else if (body.size > 0) {
            code = send(cli, options, deliver_ms, broker, topic, buf_slice(&body));
            empty = false;
            if (code == CLI_OK && options->lines) {
                progress_note("sent up to line %zu", lines.number);
            }
        } else if (!options->lines) {
            code = cli_fail(cli, CLI_USAGE, "no BODY was given and standard input is empty");
        }
    }
    buf_close(&body);
    input_lines_close(&lines);
    if (code == CLI_OK && empty) {
        cli_fail(cli, CLI_OK, "standard input has no line with text; nothing was sent");
    }
    return code == CLI_OK || !options->lines
               ? code
               : cli_fail(cli, code, "stopped at line %zu; the earlier lines were sent",
                          lines.number);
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
        if (options->half && slice_equals_text(name, PROPERTY_PRODUCER_GROUP)) {
            return cli_fail(cli, CLI_USAGE, "--property: PGROUP is set by --producer-group");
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
        cli_time(cli, "deliver-at", options->deliver_at, TIME_FUTURE, &deliver_ms) != CLI_OK) {
        return CLI_USAGE;
    }
    enum cli_exit code = route_find(cli, arguments[0], &route);
    if (code == CLI_OK) {
        const struct broker_data *broker = choose_writable_broker(&route, options->broker);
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

static enum cli_exit run_txn_send(struct cli *cli, const void *opaque, char **arguments)
{
    const struct send_options *options = opaque;
    if (options->commit + options->rollback + options->open > 1) {
        return cli_fail(cli, CLI_USAGE, "use only one of --commit, --rollback and --open");
    }
    if (!group_name_valid(slice_text(options->producer_group))) {
        return cli_fail(cli, CLI_USAGE,
                        "invalid producer group name; use the characters A-Z a-z 0-9 _ - %% |");
    }
    return run_send(cli, options, arguments);
}

const struct cli_command txn_send_commands[] = {
    {
        .noun = "txn",
        .verb = "send",
        .arguments = "TOPIC [BODY]",
        .summary = "Send a transactional message, and decide it or leave it open",
        .notes =
            "Without BODY, standard input is the body. The broker asks the producer group about\n"
            "an open transaction; `txn commit` and `txn rollback` decide it by hand.\n",
        .flags = txn_flags,
        .defaults = &txn_defaults,
        .options_size = sizeof txn_defaults,
        .arguments_min = 1,
        .arguments_max = 2,
        .run = run_txn_send,
    },
    {.noun = NULL},
};

const struct cli_command message_send_commands[] = {
    {
        .noun = "message",
        .verb = "send",
        .arguments = "TOPIC [BODY]",
        .summary = "Send a message from the command line or standard input",
        .notes =
            "Without BODY, standard input is the body. Any send status means that the\n"
            "message is stored; one other than SEND_OK names the flush or replication that\n"
            "is incomplete. After exit status 4, the message may or may not be stored.\n"
            "With --lines, a line ends with LF, CR or both, and a byte order mark is dropped.\n",
        .flags = send_flags,
        .defaults = &send_defaults,
        .options_size = sizeof send_defaults,
        .arguments_min = 1,
        .arguments_max = 2,
        .run = run_send,
    },
    {.noun = NULL},
};
