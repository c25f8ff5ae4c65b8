/* raftmq txn: open transactions, why they wait, and settling them by hand.
 *
 * A transaction is named BROKER:POSITION, the broker group and the position of its half message in
 * that group's log. The commands also take its other names (message_name.h). */
#include "admin/cluster/messages/message_name.h"
#include "admin/cluster/messages/transactions.h"
#include "admin/cluster/requests/fan_out.h"
#include "admin/format/deadline.h"
#include "admin/format/message_json.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/format/time_text.h"
#include "common/base/decimal.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <stdlib.h>
#include <string.h>

enum {
    LIST_MAX = 1000000,
    JSON_BODY_MAX = 16 * 1024 * 1024,
    TABLE_BODY_MAX = 4096,
};

struct list_options {
    struct txn_selection selection;
    const char *after;
    const char *before;
    const char *broker;
    bool yes;
};

static const struct list_options list_defaults = {.selection = {.state = "pending", .max = 100}};
static const struct list_options resolve_defaults = {
    .selection = {.state = "expired", .max = 1000}};

#define TEXT_FLAG(letter, name, argument, help, member)                                            \
    {letter, name, CLI_TEXT, argument, help, offsetof(struct list_options, member), 0, 0}
#define SELECTION_FLAGS                                                                            \
    TEXT_FLAG('g', "producer-group", "NAME", "only this producer group",                           \
              selection.producer_group),                                                           \
        TEXT_FLAG('T', "topic", "TOPIC", "only this topic", selection.topic),                      \
        TEXT_FLAG('k', "key", "KEY", "only with this key, message id or transaction id",           \
                  selection.key),                                                                  \
        TEXT_FLAG('A', "after", "TIME", "only those stored at or after this time", after),         \
        TEXT_FLAG('B', "before", "TIME", "only those stored before this time", before),            \
        TEXT_FLAG('b', "broker", "BROKER", "only this broker group", broker)

static const struct cli_flag list_flags[] = {
    TEXT_FLAG('s', "state", "STATE",
              "pending (default), expired, contradicted, committed, rolledback "
              "or " TXN_ROLLED_BACK_BY_CHECK,
              selection.state),
    SELECTION_FLAGS,
    {'m', "max", CLI_NUMBER, "COUNT", "maximum per broker group (default: 100)",
     offsetof(struct list_options, selection.max), 1, LIST_MAX},
    {},
};

static const struct cli_flag resolve_flags[] = {
    TEXT_FLAG('s', "state", "STATE",
              "expired (default), pending, contradicted or " TXN_ROLLED_BACK_BY_CHECK,
              selection.state),
    SELECTION_FLAGS,
    {'m', "max", CLI_NUMBER, "COUNT", "maximum per broker group (default: 1000)",
     offsetof(struct list_options, selection.max), 1, LIST_MAX},
    {'y', "yes", CLI_SWITCH, NULL, "decide them (default: only list them)",
     offsetof(struct list_options, yes), 0, 0},
    {},
};

struct commit_options {
    bool force;
    const char *topic;
};

static const struct cli_flag name_flags[] = {NAME_TOPIC_FLAG(struct commit_options), {}};

static const struct cli_flag commit_flags[] = {
    {'f', "force", CLI_SWITCH, NULL, "do not ask the other broker groups; may deliver twice",
     offsetof(struct commit_options, force), 0, 0},
    NAME_TOPIC_FLAG(struct commit_options),
    {},
};

static const struct column columns[] = {
    {"TRANSACTION", "id"},       {"STATE", "state"},     {"AGE", "age"},
    {"CHECKS", "attempts"},      {"NEXT CHECK", "next"}, {"PRODUCER GROUP", "producerGroup"},
    {"TOPIC", "topic"},          {"QUEUE", "queueId"},   {"WHY", "why"},
    {"KEPT UNTIL", "keptUntil"},
};

/* What an operator needs to find each transaction in the producer's database. */
static const struct column lookup_columns[] = {
    {"TRANSACTION", "id"}, {"STORED", "storedTime"}, {"PRODUCER GROUP", "producerGroup"},
    {"TOPIC", "topic"},    {"KEYS", "keys"},         {"TRANSACTION ID", "transactionId"},
};

static const struct column members[] = {
    {"transaction", "id"},
    {"state", "state"},
    {"why", "why"},
    {"age", "age"},
    {"topic", "topic"},
    {"queue", "queueId"},
    {"offset in queue", "visibleOffset"},
    {"producer group", "producerGroup"},
    {"transaction id", "transactionId"},
    {"half offset", "halfOffset"},
    {"checks", "attempts"},
    {"next check", "next"},
    {"stored", "storedTime"},
    {"last check", "lastCheckTime"},
    {"decided", "decidedTime"},
};

/* They follow `members` in the table of `txn show`. */
static const struct column shown_members[] = {
    {"tag", "tag"},       {"keys", "keys"}, {"properties", "propertyText"},
    {"size", "bodySize"}, {"body", "body"},
};
static const struct column hidden_member = {"message", "messageError"};

/* The first `state_count` states are allowed. Always close *fan. */
static enum cli_exit select_all(struct cli *cli, const struct list_options *options,
                                size_t state_count, struct fan_out *fan, json_t *rows)
{
    static const char *const states[] = {
        "pending", "expired", "contradicted", TXN_ROLLED_BACK_BY_CHECK, "committed", "rolledback"};
    struct txn_selection selection = options->selection;
    size_t s = 0;
    *fan = (struct fan_out){.code = CLI_USAGE};
    while (s < state_count && strcmp(selection.state, states[s]) != 0) {
        s++;
    }
    if (s == state_count) {
        return cli_fail(cli, CLI_USAGE,
                        "--state: %s is not one of pending, expired, contradicted, %s%s",
                        selection.state, TXN_ROLLED_BACK_BY_CHECK,
                        state_count > 4 ? ", committed, rolledback" : "");
    }
    if (selection.key != NULL && selection.key[0] == '\0') {
        return cli_fail(cli, CLI_USAGE, "--key is empty");
    }
    if (cli_time(cli, "after", options->after, TIME_LIMIT, &selection.from_ms) != CLI_OK ||
        cli_time(cli, "before", options->before, TIME_LIMIT, &selection.before_ms) != CLI_OK) {
        return CLI_USAGE;
    }
    selection.before_ms += options->before != NULL && selection.before_ms == 0; // Not "any".
    fan_open(cli, fan, options->broker);
    FAN_OUT(group, fan)
    {
        fan_note(fan, txn_list(cli, group, &selection, rows));
    }
    return fan_end(fan, "its transactions are left out");
}

static bool selects_by_check(const struct list_options *options)
{
    return strcmp(options->selection.state, TXN_ROLLED_BACK_BY_CHECK) == 0;
}

static enum cli_exit run_list(struct cli *cli, const void *options, char **arguments)
{
    struct fan_out fan;
    json_t *rows = json_array();
    (void)arguments;
    enum cli_exit code = select_all(cli, options, 6, &fan, rows);
    if (fan_has_result(&fan) && selects_by_check(options)) {
        output_rows(cli, json_incref(rows), lookup_columns, OUTPUT_COUNT(lookup_columns));
    } else if (fan_has_result(&fan)) {
        deadlines_add_text(cli, rows);
        output_rows(cli, json_incref(rows), columns, OUTPUT_COUNT(columns));
    }
    json_decref(rows);
    fan_close(&fan);
    return code;
}

/* One that a producer has decided meanwhile does not keep the others waiting; an outage does. */
static enum cli_exit decide_all(struct cli *cli, const struct brokers *brokers, const char *action,
                                json_t *rows)
{
    enum cli_exit worst = CLI_OK;
    for (size_t i = 0; i < json_array_size(rows); i++) {
        json_t *row = json_array_get(rows, i);
        json_t *outcome = NULL;
        bool stopped = worst == CLI_UNREACHABLE || cli->denied;
        if (!stopped) {
            enum cli_exit code =
                txn_decide(cli, brokers_group(brokers, json_member_word(row, "broker")),
                           json_member_number(row, "position"), action, false, &outcome);
            worst = code == CLI_OK ? worst : code == CLI_UNREACHABLE ? code : CLI_FAILED;
            progress_note("tried %zu of %zu transactions", i + 1, json_array_size(rows));
        }
        json_object_set_new(row, "result",
                            json_string(outcome != NULL ? json_member_word(outcome, "result")
                                        : stopped       ? "not tried"
                                                        : "failed"));
        json_decref(outcome);
    }
    return worst;
}

static enum cli_exit run_resolve(struct cli *cli, const void *opaque, char **arguments)
{
    static const struct column resolved[] = {
        {"TRANSACTION", "id"}, {"AGE", "age"},   {"PRODUCER GROUP", "producerGroup"},
        {"TOPIC", "topic"},    {"KEYS", "keys"}, {"RESULT", "result"}};
    const struct list_options *options = opaque;
    const char *action = arguments[0];
    bool closes = strcmp(action, "resend") == 0 || strcmp(action, "dismiss") == 0;
    if (!closes && strcmp(action, "commit") != 0 && strcmp(action, "rollback") != 0 &&
        strcmp(action, "recheck") != 0) {
        return cli_fail(cli, CLI_USAGE,
                        "expected commit, rollback, recheck, resend or dismiss, not \"%s\"",
                        action);
    }
    if (selects_by_check(options)
            ? strcmp(action, "resend") != 0
            : closes != (strcmp(options->selection.state, "contradicted") == 0)) {
        return cli_fail(cli, CLI_USAGE,
                        "resend and dismiss need --state contradicted, and only they take it; "
                        "only resend takes --state " TXN_ROLLED_BACK_BY_CHECK);
    }
    if (selects_by_check(options) && options->selection.key == NULL &&
        (options->selection.topic == NULL || options->after == NULL)) {
        return cli_fail(cli, CLI_USAGE,
                        "most rollbacks by check-back are right, so a resend needs --key, or "
                        "--topic and --after");
    }
    struct fan_out fan;
    json_t *rows = json_array();
    bool decides = options->yes || cli->dry_run;
    enum cli_exit code = select_all(cli, options, 4, &fan, rows);
    if (fan_has_result(&fan)) {
        enum cli_exit decided = decides ? decide_all(cli, &fan.brokers, action, rows) : CLI_OK;
        code = decided != CLI_OK ? decided : code;
        output_rows(cli, json_incref(rows), resolved, OUTPUT_COUNT(resolved) - !decides);
    }
    if (code == CLI_OK && !options->yes && !cli->dry_run && json_array_size(rows) > 0) {
        code = cli_fail(cli, CLI_FAILED, "nothing was changed; --yes decides these %zu",
                        json_array_size(rows));
    }
    json_decref(rows);
    fan_close(&fan);
    return code;
}

/* Finds the transaction's broker group and position. Always close *brokers. */
static enum cli_exit target_find(struct cli *cli, const struct commit_options *options,
                                 const char *id, struct brokers *brokers,
                                 const struct broker_data **broker, int64_t *position)
{
    struct message_name half;
    *brokers = (struct brokers){};
    enum cli_exit code = transaction_name_find(cli, options->topic, id, &half);
    code = code == CLI_OK ? brokers_find(cli, brokers) : code;
    code = code == CLI_OK ? broker_check(cli, brokers, half.broker.text) : code;
    if (code == CLI_OK) {
        *broker = brokers_group(brokers, half.broker.text);
        *position = half.position;
    }
    return code;
}

/* Adds `message`, or `messageError`. It is read as any message is, so the same rights apply. */
static void add_message(const struct cli *cli, const struct broker_data *broker, int64_t position,
                        json_t *transaction)
{
    struct cli quiet = *cli; // The transaction is worth showing without its message.
    struct command request;
    struct cli_reply reply = {};
    struct message message;
    size_t size;
    quiet.err = NULL;
    if (quiet.body_max == 0) {
        quiet.body_max = cli->json ? JSON_BODY_MAX : TABLE_BODY_MAX; // Also decompresses.
    }
    command_init_request(&request, REQUEST_VIEW_MESSAGE_BY_ID, 1);
    char number[DECIMAL_SIZE_MAX];
    command_add(&request, "offset", slice_of(number, decimal_format(position, number)));
    const char *error = NULL;
    if (cli->hides_messages) {
        error = "not shown: messages are served only on loopback";
    } else if (call_leader(&quiet, broker, &request, &reply) != CLI_OK) {
        error = "not shown: the broker did not respond";
    } else if (reply.command.code == RESPONSE_NO_PERMISSION) {
        error = "not shown: needs Sub or Get on the topic";
    } else if (reply.command.code != RESPONSE_SUCCESS ||
               message_decode(reply.command.body, &message, &size) != STATUS_OK) {
        error = "not shown: the broker cannot read it; retention may have deleted it";
    }
    json_object_set_new(transaction, error == NULL ? "message" : "messageError",
                        error == NULL ? message_json_for(&quiet, &message) : json_string(error));
    cli_reply_close(&reply);
}

/* Takes the transaction. */
static void print_transaction(struct cli *cli, json_t *transaction)
{
    struct column all[OUTPUT_COUNT(members) + OUTPUT_COUNT(shown_members) + 1];
    json_t *message = json_object_get(transaction, "message");
    size_t count = OUTPUT_COUNT(members);
    memcpy(all, members, sizeof members);
    if (message == NULL) {
        all[count++] = hidden_member;
    } else if (!cli->json) {
        json_object_update_missing(transaction, message);
        memcpy(all + count, shown_members, sizeof shown_members);
        count += OUTPUT_COUNT(shown_members);
        if (json_object_get(message, "bodyHex") != NULL) {
            all[count - 1].title = "body in hex";
        }
        if (json_is_true(json_object_get(message, "bodyTruncated"))) {
            json_object_set_new(transaction, "note",
                                json_string("the body is cut short; -o json shows all of it"));
            all[count++] = (struct column){"note", "note"};
        }
    }
    output_object(cli, transaction, all, count);
}

static enum cli_exit run_show(struct cli *cli, const void *options, char **arguments)
{
    struct brokers brokers;
    const struct broker_data *broker = NULL;
    int64_t position = 0;
    json_t *transaction = NULL;
    enum cli_exit code = target_find(cli, options, arguments[0], &brokers, &broker, &position);
    code = code == CLI_OK ? txn_read(cli, broker, position, &transaction) : code;
    if (transaction != NULL) {
        add_message(cli, broker, position, transaction);
        print_transaction(cli, transaction);
    }
    brokers_close(&brokers);
    return code;
}

static enum cli_exit settle(struct cli *cli, const struct commit_options *options, const char *id,
                            const char *action)
{
    struct brokers brokers;
    const struct broker_data *broker = NULL;
    int64_t position = 0;
    json_t *outcome = NULL;
    enum cli_exit code = target_find(cli, options, id, &brokers, &broker, &position);
    code =
        code == CLI_OK ? txn_decide(cli, broker, position, action, options->force, &outcome) : code;
    json_t *transaction = NULL;
    if (outcome != NULL && cli->dry_run) {
        code = txn_read(cli, broker, position, &transaction);
    }
    if (transaction != NULL) {
        json_object_set(transaction, "result", json_object_get(outcome, "result"));
        add_message(cli, broker, position, transaction);
        print_transaction(cli, transaction);
    } else if (code == CLI_OK && cli->json) {
        output_json(cli, json_incref(outcome));
    }
    if (code == CLI_OK && !cli->json) {
        output_line(cli->out, "%s: %s", json_member_word(outcome, "id"),
                    json_member_word(outcome, "result"));
    }
    json_decref(outcome);
    brokers_close(&brokers);
    return code;
}

static enum cli_exit deliver(struct cli *cli, const void *options, const char *id,
                             const char *action)
{
    bool force = ((const struct commit_options *)options)->force;
    if (force && cli->err != NULL) {
        fprintf(cli->err, "warning: --force does not ask the other broker groups. If one of them "
                          "delivers a copy of this message, consumers get it twice.\n");
    }
    return settle(cli, options, id, action);
}

static enum cli_exit run_commit(struct cli *cli, const void *options, char **arguments)
{
    return deliver(cli, options, arguments[0], "commit");
}

static enum cli_exit run_resend(struct cli *cli, const void *options, char **arguments)
{
    return deliver(cli, options, arguments[0], "resend");
}

static enum cli_exit run_dismiss(struct cli *cli, const void *options, char **arguments)
{
    return settle(cli, options, arguments[0], "dismiss");
}

static enum cli_exit run_rollback(struct cli *cli, const void *options, char **arguments)
{
    return settle(cli, options, arguments[0], "rollback");
}

static enum cli_exit run_recheck(struct cli *cli, const void *options, char **arguments)
{
    return settle(cli, options, arguments[0], "recheck");
}

static enum cli_exit forget_at(struct cli *cli, const struct broker_data *broker, const char *name,
                               json_t *rows)
{
    struct command request;
    struct cli_reply reply = {};
    command_init_request(&request, REQUEST_RAFTMQ_TXN_FORGET, 1);
    command_add(&request, "brokerName", slice_text(name));
    enum cli_exit code = call_leader(cli, broker, &request, &reply);
    if (code == CLI_OK && reply.command.code == RESPONSE_SUCCESS) {
        json_array_append_new(rows,
                              json_pack("{s:o, s:s}", "broker", json_slice(broker->name), "result",
                                        cli->dry_run ? "would be told" : "no longer waits"));
    } else if (code == CLI_OK && reply.command.code != RESPONSE_QUERY_NOT_FOUND &&
               reply.command.code != status_response_code(STATUS_NOT_SUPPORTED)) {
        code = cli_refused(cli, broker->name, &reply.command);
    }
    cli_reply_close(&reply);
    return code;
}

static enum cli_exit run_forget(struct cli *cli, const void *options, char **arguments)
{
    static const struct column forgotten[] = {{"BROKER", "broker"}, {"RESULT", "result"}};
    (void)options;
    struct fan_out fan;
    json_t *rows = json_array();
    fan_open(cli, &fan, NULL);
    const struct broker_data *gone = brokers_group(&fan.brokers, arguments[0]);
    if (gone != NULL && !broker_is_down(gone)) {
        fan_note(&fan, cli_fail(cli, CLI_FAILED,
                                "%s is still registered with the nameserver; stop it first",
                                arguments[0]));
    }
    fan.persists = fan.code == CLI_OK;
    fan_excuse(&fan, gone);
    FAN_OUT(group, &fan)
    {
        fan_note(&fan, forget_at(cli, group, arguments[0], rows));
    }
    enum cli_exit code = fan_end(&fan, "repeat the command when the group is back");
    fan_close(&fan);
    bool known = json_array_size(rows) > 0;
    output_changes(cli, rows, forgotten, OUTPUT_COUNT(forgotten));
    return code == CLI_OK && !known
               ? cli_fail(cli, CLI_NOT_FOUND, "no broker group remembers %s", arguments[0])
               : code;
}

#define NAME_NOTES                                                                                 \
    "TRANSACTION is BROKER:POSITION as `txn list` shows it, the transaction id, or any name of\n"  \
    "its message (see `message get`). A name of several transactions lists them and fails.\n"

static const char commit_notes[] = NAME_NOTES
    "A producer's retry may have stored the same half message in another broker group, so the\n"
    "commit asks the other groups first and delivers at most one copy. With --force it does not\n"
    "ask, and consumers may get the message twice.\n";

static const char forget_notes[] =
    "Commits by check-back wait for every broker group that may hold a copy of their half\n"
    "message. Forget a group only when it is gone for good: a transaction that it has delivered\n"
    "can then be delivered again. A group that comes back is asked again.\n";

const struct cli_command txn_commands[] = {
    {
        .noun = "txn",
        .verb = "list",
        .arguments = "",
        .summary = "List transactions and why they are undecided",
        .notes = "`--state committed` shows the last 30 minutes at most, and `--state rolledback`\n"
                 "reaches as far back as the log. `--state rolledback-by-check` shows those that\n"
                 "`txn resend` can still deliver.\n" DEADLINE_NOTES,
        .flags = list_flags,
        .defaults = &list_defaults,
        .options_size = sizeof list_defaults,
        .run = run_list,
    },
    {
        .noun = "txn",
        .verb = "show",
        .arguments = "TRANSACTION",
        .summary = "Show one transaction and its message",
        .notes = NAME_NOTES,
        .flags = name_flags,
        .options_size = sizeof(struct commit_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_show,
    },
    {
        .noun = "txn",
        .verb = "commit",
        .arguments = "TRANSACTION",
        .summary = "Commit a transaction and deliver its message",
        .notes = commit_notes,
        .flags = commit_flags,
        .options_size = sizeof(struct commit_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_commit,
        .preview = run_commit,
    },
    {
        .noun = "txn",
        .verb = "rollback",
        .arguments = "TRANSACTION",
        .summary = "Roll back a transaction and discard its message",
        .notes = NAME_NOTES,
        .flags = name_flags,
        .options_size = sizeof(struct commit_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_rollback,
        .preview = run_rollback,
    },
    {
        .noun = "txn",
        .verb = "recheck",
        .arguments = "TRANSACTION",
        .summary = "Restart the checks of a transaction",
        .notes = NAME_NOTES,
        .flags = name_flags,
        .options_size = sizeof(struct commit_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_recheck,
        .preview = run_recheck,
    },
    {
        .noun = "txn",
        .verb = "resend",
        .arguments = "TRANSACTION",
        .summary = "Deliver a message that was wrongly rolled back",
        .notes = "`txn list` shows them with --state contradicted or rolledback-by-check. Most\n"
                 "rollbacks by check-back are right, so look in the producer's database first.\n"
                 "The message becomes a new transaction, which commits as with `txn commit`.\n"
                 "A second resend is rejected.\n" NAME_NOTES,
        .flags = commit_flags,
        .options_size = sizeof(struct commit_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_resend,
        .preview = run_resend,
    },
    {
        .noun = "txn",
        .verb = "dismiss",
        .arguments = "TRANSACTION",
        .summary = "Take a contradicted transaction off the list",
        .notes = "Its outcome stands, and it can no longer be sent anew.\n" NAME_NOTES,
        .flags = name_flags,
        .options_size = sizeof(struct commit_options),
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_dismiss,
        .preview = run_dismiss,
    },
    {
        .noun = "txn",
        .verb = "resolve",
        .arguments = "commit|rollback|recheck|resend|dismiss",
        .summary = "Decide all transactions that match a filter",
        .notes = "Each is decided as by the `txn` command of that name. Give --before\n"
                 "an absolute time to leave out those that arrive after your preview.\n",
        .flags = resolve_flags,
        .defaults = &resolve_defaults,
        .options_size = sizeof resolve_defaults,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_resolve,
        .preview = run_resolve,
    },
    {
        .noun = "txn",
        .verb = "forget",
        .arguments = "BROKER",
        .summary = "Stop waiting for a broker group that is gone for good",
        .notes = forget_notes,
        .arguments_min = 1,
        .arguments_max = 1,
        .run = run_forget,
        .preview = run_forget,
    },
    {.noun = NULL},
};
