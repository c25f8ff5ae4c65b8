/* raftmq message trace: all that the cluster knows of one message, in order of time. */
#include "admin/cluster/client_traces.h"
#include "admin/cluster/lookup.h"
#include "admin/cluster/transactions.h"
#include "admin/format/message_json.h"
#include "common/base/decimal.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"

#include <stdarg.h>
#include <stdlib.h>

#define CLIENT_TRACES "the clients' traces"

enum {
    MESSAGES_MAX = 8,    /* Per broker group. */
    CONSUMERS_MAX = 100, /* Consumer groups that are asked about. */
    RETRIES_MAX = 32,    /* As many as a query by id returns. */
    WAITING_MAX = 200,   /* Delayed messages that are read to find one, since no index has them. */
    BODY_MAX = 64 * 1024,
};

struct trace {
    struct cli *cli;
    struct cli quiet; /* For the parts that a trace can do without. */
    const char *topic;
    const char *key;
    json_t *traces;
    json_t *halves;                     /* As keys: the transactions that have a trace. */
    json_t *gaps;                       /* As keys: what could not be read. */
    const struct broker_data **brokers; /* Those of the topic that respond. */
    size_t broker_count;
    bool outage;         /* A part is missing because nobody responded. */
    json_t *dead_groups; /* As keys: the consumer groups that have a dead-letter topic. */
};

static void note_gap(struct trace *trace, enum cli_exit code, const char *what)
{
    trace->outage |= code == CLI_UNREACHABLE;
    if (code != CLI_OK && code != CLI_NOT_FOUND) {
        json_object_set_new(trace->gaps, what, json_true());
    }
}

/* A time of 0 is a present state; those come last. `group` may be NULL. */
PRINTF_LIKE(5, 6)
static void add_event(json_t *events, json_int_t time_ms, const char *kind, const char *group,
                      const char *format, ...)
{
    char detail[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(detail, sizeof detail, format, arguments);
    va_end(arguments);
    json_array_append_new(events,
                          json_pack("{s:I, s:s, s:s*, s:o}", "eventTime", time_ms, "event", kind,
                                    "group", group, "detail", json_slice(slice_text(detail))));
}

static json_t *ask(struct trace *trace, const struct broker_data *broker, struct command *request,
                   const char *what)
{
    struct cli_reply reply = {0};
    enum cli_exit code = ask_leader(&trace->quiet, broker, request, &reply);
    json_t *body = code == CLI_OK ? json_parse(reply.command.body) : NULL;
    note_gap(trace, code, what);
    cli_reply_close(&reply);
    return body;
}

static bool has_key(const json_t *message, const char *key)
{
    return strcmp(json_member_word(message, "id"), key) == 0 ||
           keys_contain(slice_text(json_member_word(message, "keys")), slice_text(key));
}

/* Appends the delayed messages of a topic that have the key, each with its "dueTime". */
static void find_waiting(struct trace *trace, const struct broker_data *broker, const char *topic,
                         const char *key, json_t *rows)
{
    struct command request;
    char max[DECIMAL_SIZE_MAX];
    command_init_request(&request, REQUEST_RAFTMQ_LIST_DELAYED, 1);
    command_add(&request, "topic", slice_text(topic));
    command_add(&request, "maxNum", slice_of(max, decimal_format(WAITING_MAX, max)));
    json_t *body = ask(trace, broker, &request, "waiting delays");
    json_t *listed = json_object_get(body, "messages");
    size_t before = json_array_size(rows);
    for (size_t i = 0; i < json_array_size(listed); i++) {
        json_t *item = json_array_get(listed, i);
        json_t *row =
            lookup_offset_id(trace->cli, broker, topic, json_member_word(item, "offsetId"));
        if (row != NULL && has_key(row, key)) {
            json_object_set(row, "dueTime", json_object_get(item, "dueTime"));
            json_array_append(rows, row);
        }
        json_decref(row);
    }
    if (json_array_size(rows) == before && json_member_number(body, "waiting") > WAITING_MAX) {
        note_gap(trace, CLI_FAILED, "delays beyond the 200 soonest");
    }
    json_decref(body);
}

/* --- Events ------------------------------------------------------------------------------- */

static void add_transaction(struct trace *trace, json_t *events, const json_t *transaction)
{
    json_object_set_new(trace->halves, json_member_word(transaction, "id"), json_true());
    json_int_t contradicted_ms = json_member_number(transaction, "contradictedTime");
    const char *state = json_member_word(transaction, "state");
    json_int_t checks = json_member_number(transaction, "attempts");
    add_event(events, json_member_number(transaction, "storedTime"), "half", NULL,
              "%s, of producer group %s", json_member_word(transaction, "id"),
              json_member_word(transaction, "producerGroup"));
    if (checks > 0) {
        add_event(events, json_member_number(transaction, "lastCheckTime"), "checked", NULL,
                  "the last of %lld checks", (long long)checks);
    }
    add_event(events, json_member_number(transaction, "decidedTime"),
              strcmp(state, "rolledback") == 0 ? "rolled back" : state, NULL, "%s",
              contradicted_ms > 0 ? "final" : json_member_word(transaction, "why"));
    if (contradicted_ms > 0) {
        add_event(events, contradicted_ms, "contradicted", NULL, "%s",
                  json_member_word(transaction, "why"));
    }
}

static void add_commit(struct trace *trace, const struct broker_data *broker, const json_t *message,
                       json_t *events)
{
    json_t *transaction = NULL;
    enum cli_exit code =
        txn_read(&trace->quiet, broker, json_member_number(message, "halfPosition"), &transaction);
    note_gap(trace, code, "transactions");
    if (transaction != NULL) {
        add_transaction(trace, events, transaction);
    } else {
        add_event(events, json_member_number(message, "storeTime"), "committed", NULL,
                  "its checks are %s", code == CLI_NOT_FOUND ? "no longer remembered" : "unknown");
    }
    json_decref(transaction);
}

static void add_delay(const json_t *message, json_t *events)
{
    static const char *const names[] = {PROPERTY_DELAY, PROPERTY_TIMER_DELAY_SEC,
                                        PROPERTY_TIMER_DELAY_MS, PROPERTY_TIMER_DELIVER_MS};
    for (size_t i = 0; i < OUTPUT_COUNT(names); i++) {
        const char *value = json_member_word(json_object_get(message, "properties"), names[i]);
        if (value[0] != '\0' && strcmp(value, "0") != 0) {
            add_event(events, json_member_number(message, "bornTime"), "delayed", NULL, "%s=%s",
                      names[i], value);
        }
    }
}

static void add_copies(struct trace *trace, const struct broker_data *broker, const char *group,
                       const char *id, bool dead, json_t *events)
{
    char topic[TOPIC_NAME_DERIVED_MAX + 16];
    json_t *copies = json_array();
    snprintf(topic, sizeof topic, "%s%s", dead ? "%DLQ%" : "%RETRY%", group);
    const struct lookup lookup = {.topic = topic, .key = id, .unique = true, .max = RETRIES_MAX};
    note_gap(trace, lookup_broker(&trace->quiet, broker, &lookup, copies),
             dead ? "dead-letter messages" : "retries");
    if (!dead) {
        find_waiting(trace, broker, topic, id, copies);
    }
    for (size_t i = 0; i < json_array_size(copies); i++) {
        const json_t *copy = json_array_get(copies, i);
        json_int_t due_ms = json_member_number(copy, "dueTime");
        long long times = json_member_number(copy, "reconsumeTimes");
        if (dead) {
            add_event(events, json_member_number(copy, "storeTime"), "dead letter", group,
                      "%.*s:%lld:%lld", SLICE_ARGS(broker->name),
                      (long long)json_member_number(copy, "queue"),
                      (long long)json_member_number(copy, "offset"));
        } else {
            add_event(events, due_ms > 0 ? due_ms : json_member_number(copy, "storeTime"),
                      due_ms > 0 ? "retry due" : "retry", group, "attempt %lld", times + 1);
        }
    }
    json_decref(copies);
}

static void add_position(struct trace *trace, const struct broker_data *broker, const char *group,
                         const json_t *message, json_t *events)
{
    struct command request;
    struct cli_reply reply = {0};
    char queue[DECIMAL_SIZE_MAX];
    int64_t next = 0;
    int64_t offset = json_member_number(message, "offset");
    command_init_request(&request, REQUEST_QUERY_CONSUMER_OFFSET, 1);
    command_add(&request, "consumerGroup", slice_text(group));
    command_add(&request, "topic", slice_text(trace->topic));
    command_add(&request, "queueId",
                slice_of(queue, decimal_format(json_member_number(message, "queue"), queue)));
    command_add(&request, "setZeroIfNotFound", slice_text("false"));
    enum cli_exit code = ask_leader(&trace->quiet, broker, &request, &reply);
    note_gap(trace, code, "consumer offsets");
    if (code == CLI_OK && command_i64(&reply.command, "offset", true, &next) == STATUS_OK) {
        if (next > offset) {
            add_event(events, 0, "passed", group, "the group is at offset %lld", (long long)next);
        } else {
            add_event(events, 0, "unread", group, "%lld messages come before it",
                      (long long)(offset - next));
        }
    } else if (code == CLI_NOT_FOUND) {
        add_event(events, 0, "no offset", group, "the group has committed none in this queue");
    }
    cli_reply_close(&reply);
}

/* An orderly consumer sends its dead letter to any broker group. */
static void add_failures(struct trace *trace, const struct broker_data *broker, const char *group,
                         const char *id, json_t *events)
{
    if (id[0] == '\0') {
        return;
    }
    add_copies(trace, broker, group, id, false, events);
    for (size_t i = 0; i < trace->broker_count; i++) {
        if (trace->brokers[i] == broker || json_object_get(trace->dead_groups, group) != NULL) {
            add_copies(trace, trace->brokers[i], group, id, true, events);
        }
    }
}

static void add_consumers(struct trace *trace, const struct broker_data *broker,
                          const json_t *message, json_t *events)
{
    struct command request;
    const char *id = json_member_word(message, "id");
    command_init_request(&request, REQUEST_QUERY_TOPIC_CONSUME_BY_WHO, 1);
    command_add(&request, "topic", slice_text(trace->topic));
    json_t *body = ask(trace, broker, &request, "consumer groups");
    json_t *groups = json_object_get(body, "groupList");
    if (json_array_size(groups) > CONSUMERS_MAX) {
        note_gap(trace, CLI_FAILED, "consumer groups beyond the first 100");
    }
    json_t *others = json_copy(trace->dead_groups); // They may have no offset, or none any more.
    for (size_t i = 0; i < json_array_size(groups) && i < CONSUMERS_MAX; i++) {
        const char *group = json_string_value(json_array_get(groups, i));
        if (group == NULL || group_is_system(slice_text(group))) {
            continue;
        }
        add_position(trace, broker, group, message, events);
        add_failures(trace, broker, group, id, events);
        json_object_del(others, group);
    }
    if (json_object_size(others) > CONSUMERS_MAX) {
        note_gap(trace, CLI_FAILED, "dead letters of some groups that have no offset in the topic");
    }
    void *at = json_object_iter(others);
    for (size_t i = 0; at != NULL && i < CONSUMERS_MAX; i++) {
        add_failures(trace, broker, json_object_iter_key(at), id, events);
        at = json_object_iter_next(others, at);
    }
    json_decref(others);
    json_decref(body);
}

/* Takes events. The message is borrowed. */
static void finish(struct trace *trace, json_t *message, json_t *events)
{
    static const struct column order[] = {{NULL, "rank"}, {NULL, "step"}};
    const char *id = json_member_word(message, "id");
    if (id[0] != '\0' && json_object_get(trace->gaps, CLIENT_TRACES) == NULL) {
        note_gap(trace, client_traces_find(&trace->quiet, id, events), CLIENT_TRACES);
    }
    for (size_t i = 0; i < json_array_size(events); i++) {
        json_t *event = json_array_get(events, i);
        json_int_t time_ms = json_member_number(event, "eventTime");
        json_object_update_new(event, json_pack("{s:I, s:I}", "rank",
                                                time_ms == 0 ? (json_int_t)INT64_MAX : time_ms,
                                                "step", (json_int_t)i));
    }
    output_sort(events, order, OUTPUT_COUNT(order));
    for (size_t i = 0; i < json_array_size(events); i++) {
        json_object_del(json_array_get(events, i), "rank");
        json_object_del(json_array_get(events, i), "step");
    }
    json_array_append_new(trace->traces,
                          json_pack("{s:O, s:o}", "message", message, "events", events));
}

static json_t *begin(const json_t *message)
{
    json_t *events = json_array();
    add_event(events, json_member_number(message, "bornTime"), "created", NULL,
              "at %s, by that host's clock", json_member_word(message, "bornHost"));
    add_delay(message, events);
    return events;
}

/* --- The three states of a message -------------------------------------------------------- */

static enum cli_exit trace_visible(struct trace *trace, const struct broker_data *broker)
{
    const struct lookup lookup = {.topic = trace->topic, .key = trace->key, .max = MESSAGES_MAX};
    json_t *rows = json_array();
    enum cli_exit code = lookup_broker(trace->cli, broker, &lookup, rows);
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *message = json_array_get(rows, i);
        json_t *events = begin(message);
        if (json_object_get(message, "halfPosition") != NULL) {
            add_commit(trace, broker, message, events);
        }
        add_event(events, json_member_number(message, "storeTime"), "stored", NULL,
                  "visible in %.*s, queue %lld, at offset %lld", SLICE_ARGS(broker->name),
                  (long long)json_member_number(message, "queue"),
                  (long long)json_member_number(message, "offset"));
        add_consumers(trace, broker, message, events);
        finish(trace, message, events);
    }
    json_decref(rows);
    return code;
}

static enum cli_exit trace_halves(struct trace *trace, const struct broker_data *broker,
                                  const char *state)
{
    const struct txn_selection selection = {
        .state = state, .topic = trace->topic, .key = trace->key, .max = MESSAGES_MAX};
    json_t *rows = json_array();
    enum cli_exit code = txn_list(&trace->quiet, broker, &selection, rows);
    // Earlier releases reject that state, and have no such transactions.
    bool unknown = code == CLI_FAILED && strcmp(state, "contradicted") == 0;
    note_gap(trace, unknown ? CLI_OK : code, "transactions");
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *transaction = json_array_get(rows, i);
        if (json_object_get(trace->halves, json_member_word(transaction, "id")) != NULL) {
            continue;
        }
        char id[OFFSET_MESSAGE_ID_SIZE + 1] = "";
        offset_message_id_format((struct host){0}, json_member_number(transaction, "position"), id);
        json_t *message = lookup_offset_id(trace->cli, broker, trace->topic, id);
        if (message != NULL) {
            json_t *events = begin(message);
            add_transaction(trace, events, transaction);
            finish(trace, message, events);
        }
        json_decref(message);
    }
    json_decref(rows);
    return code;
}

static void trace_waiting(struct trace *trace, const struct broker_data *broker)
{
    json_t *rows = json_array();
    find_waiting(trace, broker, trace->topic, trace->key, rows);
    for (size_t i = 0; i < json_array_size(rows) && i < MESSAGES_MAX; i++) {
        json_t *message = json_array_get(rows, i);
        json_t *events = begin(message);
        add_event(events, json_member_number(message, "dueTime"), "due", NULL,
                  "it waits in %.*s until then", SLICE_ARGS(broker->name));
        finish(trace, message, events);
    }
    json_decref(rows);
}

/* Only the leader knows these, and each request to a group without one waits for its timeout. */
static void trace_invisible(struct trace *trace, const struct broker_data *broker)
{
    static const char *const open_states[] = {"contradicted", "pending", "expired", "rolledback"};
    for (size_t s = 0; s < OUTPUT_COUNT(open_states); s++) {
        if (trace_halves(trace, broker, open_states[s]) == CLI_UNREACHABLE) {
            note_gap(trace, CLI_UNREACHABLE, "waiting delays");
            return;
        }
    }
    trace_waiting(trace, broker);
}

/* --- The command -------------------------------------------------------------------------- */

static void print(struct trace *trace)
{
    static const struct column members[] = {
        {"message id", "id"}, {"broker", "broker"}, {"tag", "tag"}, {"keys", "keys"}};
    static const struct column columns[] = {
        {"TIME", "eventTime"}, {"EVENT", "event"}, {"GROUP", "group"}, {"DETAIL", "detail"}};
    struct cli *cli = trace->cli;
    if (cli->json) {
        output_json(cli, json_incref(trace->traces));
    }
    for (size_t i = 0; !cli->json && i < json_array_size(trace->traces); i++) {
        json_t *one = json_array_get(trace->traces, i);
        fputs(i == 0 ? "" : "\n", cli->out);
        output_object(cli, json_incref(json_object_get(one, "message")), members,
                      OUTPUT_COUNT(members));
        fputc('\n', cli->out);
        output_table(cli->out, json_object_get(one, "events"), columns, OUTPUT_COUNT(columns));
    }
}

static void find_dead_groups(struct trace *trace)
{
    struct command request;
    struct cli_reply reply = {0};
    command_init_request(&request, REQUEST_GET_ALL_TOPIC_LIST_FROM_NAMESERVER, 1);
    enum cli_exit code = call_nameserver(&trace->quiet, &request, &reply);
    json_t *body = code == CLI_OK ? json_parse(reply.command.body) : NULL;
    json_t *topics = json_object_get(body, "topicList");
    note_gap(trace, topics == NULL ? CLI_FAILED : CLI_OK, "dead-letter messages");
    for (size_t i = 0; i < json_array_size(topics); i++) {
        struct slice topic = slice_text(json_string_value(json_array_get(topics, i)));
        if (topic_is_dead_letter(topic) && group_name_valid(topic_group(topic))) {
            struct slice group = topic_group(topic);
            json_object_setn_new(trace->dead_groups, (const char *)group.data, group.size,
                                 json_true());
        }
    }
    json_decref(body);
    cli_reply_close(&reply);
}

/* Fills trace->brokers, and appends each one's first match to `found`. A broker group without a
 * leader is reported and left out, since the message may be in another. */
static enum cli_exit find_brokers(struct trace *trace, const struct topic_route *route,
                                  json_t *found)
{
    const struct lookup lookup = {.topic = trace->topic, .key = trace->key, .max = 1};
    trace->brokers = mem_alloc((route->broker_count + 1) * sizeof(const struct broker_data *));
    for (size_t i = 0; i < route->broker_count; i++) {
        enum cli_exit code = lookup_any_id(trace->cli, &route->brokers[i], &lookup, found);
        if (code == CLI_OK) {
            trace->brokers[trace->broker_count++] = &route->brokers[i];
        } else if (code != CLI_UNREACHABLE) {
            return code;
        }
    }
    return CLI_OK;
}

static enum cli_exit run_trace(struct cli *cli, const void *options, char **arguments)
{
    struct cli bounded = *cli;
    bounded.body_max = cli->body_max == 0 ? BODY_MAX : cli->body_max;
    struct trace trace = {.cli = &bounded,
                          .quiet = bounded,
                          .topic = arguments[0],
                          .key = arguments[1],
                          .traces = json_array(),
                          .gaps = json_object(),
                          .halves = json_object(),
                          .dead_groups = json_object()};
    struct route route = {0};
    json_t *found = json_array();
    (void)options;
    trace.quiet.err = NULL;
    trace.quiet.denial = NULL;
    enum cli_exit code = route_find(&bounded, trace.topic, &route);
    code = code == CLI_OK ? find_brokers(&trace, &route.route, found) : code;
    const json_t *first = json_array_get(found, 0);
    if (first != NULL && !has_key(first, trace.key)) { // An offset id.
        trace.key = json_member_word(first, "id");
    }
    if (first != NULL) {
        find_dead_groups(&trace);
    }
    for (size_t i = 0; code == CLI_OK && i < trace.broker_count; i++) {
        const struct broker_data *broker = trace.brokers[i];
        code = trace_visible(&trace, broker);
        trace_invisible(&trace, broker);
    }
    if (code == CLI_OK && json_array_size(trace.traces) > 0) {
        print(&trace);
    }
    for (void *at = json_object_iter(trace.gaps); code == CLI_OK && at != NULL;
         at = json_object_iter_next(trace.gaps, at)) {
        cli_fail(cli, CLI_OK, "not read: %s", json_object_iter_key(at));
    }
    if (code == CLI_OK && json_array_size(trace.traces) == 0) {
        bool whole = !trace.outage && trace.broker_count == route.route.broker_count;
        code = cli_fail(cli, whole ? CLI_NOT_FOUND : CLI_UNREACHABLE,
                        "no message of %s has the key or id %s%s", arguments[0], arguments[1],
                        whole ? "" : " in the broker groups that respond");
    }
    cli->denied |= bounded.denied;
    route_close(&route);
    json_decref(found);
    json_decref(trace.traces);
    json_decref(trace.gaps);
    json_decref(trace.halves);
    json_decref(trace.dead_groups);
    free((void *)trace.brokers);
    return code;
}

const struct cli_command message_trace_commands[] = {
    {.noun = "message",
     .verb = "trace",
     .arguments = "TOPIC KEY|ID",
     .summary = "Show what became of a message: its transaction, delay, consumers and retries",
     .notes = "It also finds half messages, rolled-back ones and the 200 soonest delays. `passed`\n"
              "means that a group's offset is beyond the message, which a filter or a reset may\n"
              "also cause. A part that you may not read, or a broker group without a leader, is\n"
              "left out and named.\n",
     .arguments_min = 2,
     .arguments_max = 2,
     .run = run_trace},
    {0},
};
