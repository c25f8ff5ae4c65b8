/* raftmq message reconcile and message remedy: what became of the payments in a list, and the
 * commands that deliver those which are owed. */
#include "admin/commands/messages/admin_message_reconcile.h"

#include "admin/cluster/reconcile/join.h"
#include "admin/cluster/requests/fan_out.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/format/prompt.h"
#include "admin/format/terminal.h"
#include "admin/format/time_text.h"
#include "common/base/scoped.h"
#include "common/remoting/names.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { HELD_MAX = 10000 /* Rows of one table, or of the console's result. */, WORDS_MAX = 8 };

/* --- Reading ------------------------------------------------------------------------------ */

static bool show_progress(void *unused, const char *stage, int64_t done, int64_t total)
{
    (void)unused;
    progress_note(total > 0 ? "%s %lld of %lld" : "%s %lld", stage, (long long)done,
                  (long long)total);
    return true;
}

static enum cli_exit check_book(struct cli *cli, const struct window *window)
{
    const char *denial = fate_book_denial(window->book);
    if (denial != NULL) {
        cli->denied = true;
        return cli->denial == NULL ? cli_fail(cli, CLI_FAILED, "%s", denial)
                                   : cli_denied(cli, CLI_FAILED, denial);
    }
    if (!fate_book_has_topic(window->book)) {
        return tell_no_topic(cli, window->scope->topic);
    }
    return fate_book_has_subscription(window->book)
               ? CLI_OK
               : cli_fail(cli, CLI_NOT_FOUND, "group %s does not subscribe to %s",
                          window->scope->group, window->scope->topic);
}

static enum cli_exit read_window(struct window *window, struct join *join, struct report *report)
{
    struct cli *cli = window->cli;
    window->book = fate_book_open(cli, window->scope);
    enum cli_exit code = check_book(cli, window);
    if (code == CLI_OK) {
        window_read(window);
        if (join != NULL) {
            code = join_run(join);
        } else {
            window_list(window, report);
        }
    }
    code = code == CLI_OK ? spool_check(cli, &window->spool) : code;
    code = code == CLI_OK ? spool_check(cli, &report->rows) : code;
    code = code == CLI_OK && window->progress->cancelled ? cli_fail(cli, CLI_FAILED, "cancelled")
                                                         : code;
    const char *trouble = fate_book_trouble(window->book);
    const char *half_trouble = fate_book_half_trouble(window->book);
    report->is_incomplete |= trouble != NULL || half_trouble != NULL;
    if (code == CLI_OK && (trouble != NULL || half_trouble != NULL)) {
        cli_fail(cli, CLI_OK, "%s", trouble != NULL ? trouble : half_trouble);
    }
    if (code == CLI_OK && window->scope->since_ms > 0 &&
        window->scope->since_ms <= fate_book_deleted_until(window->book)) {
        cli_fail(cli, CLI_OK, "the window's first messages have been deleted, and are left out");
    }
    window_close(window);
    fate_book_close(window->book);
    return code;
}

static enum cli_exit check_request(struct cli *cli, const struct reconcile_request *request,
                                   int64_t *since_ms, int64_t *until_ms)
{
    if (request->group == NULL || !group_name_valid(slice_text(request->group))) {
        return cli_fail(cli, CLI_USAGE, "--group needs the name of a consumer group");
    }
    if (request->tag != NULL && request->tag[0] == '\0') {
        return cli_fail(cli, CLI_USAGE, "--tag is empty");
    }
    if (cli_time(cli, "since", request->since, TIME_PAST, since_ms) != CLI_OK ||
        cli_time(cli, "until", request->until, TIME_LIMIT, until_ms) != CLI_OK) {
        return CLI_USAGE;
    }
    return *since_ms < *until_ms ? CLI_OK
                                 : cli_fail(cli, CLI_USAGE, "--until is not after --since");
}

/* Closes `in`, which is NULL for a statement. */
static enum cli_exit make_report(struct cli *cli, const struct reconcile_request *request, FILE *in,
                                 struct report *report)
{
    struct progress progress = {request->progress, request->context, false};
    struct fate_scope scope = {.topic = request->topic, .group = request->group};
    struct window window = {cli, &scope, .until_ms = INT64_MAX, request->tag, &progress};
    struct name_list *list = NULL;
    struct join *join = NULL;
    progress.tell = progress.tell != NULL ? progress.tell : show_progress;
    enum cli_exit code = check_request(cli, request, &scope.since_ms, &window.until_ms);
    code = code == CLI_OK && in != NULL ? name_list_open(cli, in, request->column, &list) : code;
    if (code == CLI_OK) {
        // All broker groups, since one without the topic can have the group's dead letters.
        struct fan_out fan;
        fan_open(cli, &fan, NULL);
        scope.brokers = fan.groups;
        scope.broker_count = fan.count;
        report->broker_groups = json_array();
        for (size_t i = 0; i < fan.count; i++) {
            json_array_append_new(report->broker_groups, json_slice(fan.groups[i]->name));
        }
        code = fan.code == CLI_OK ? topic_check(cli, scope.topic) : fan.code;
        if (code == CLI_OK && list != NULL) {
            code = join_open(&window, list, request->partial, report, &join);
        }
        code = code == CLI_OK ? read_window(&window, join, report) : code;
        join_close(join);
        fan_close(&fan);
    }
    name_list_close(list);
    if (in != NULL && in != stdin) {
        (void)fclose(in);
    }
    return code;
}

/* Sets *in to NULL if no list is given. A pipe or a file is one even if it is empty, so an export
 * that has failed does not pass for a statement. */
static enum cli_exit open_list(struct cli *cli, const char *path, FILE **in)
{
    struct stat status;
    if (path == NULL) {
        *in = fstat(STDIN_FILENO, &status) == 0 && !S_ISCHR(status.st_mode) ? stdin : NULL;
        int first = *in == NULL ? 0 : ungetc(getc(stdin), stdin);
        return first != EOF ? CLI_OK
                            : cli_fail(cli, CLI_FAILED,
                                       "the list has no key, since standard input is empty; a "
                                       "statement needs a terminal or < /dev/null, and a day "
                                       "without payments the file -");
    }
    *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "re");
    return *in != NULL ? CLI_OK
                       : cli_fail(cli, CLI_USAGE, "cannot read %s: %s", path, strerror(errno));
}

/* --- The result --------------------------------------------------------------------------- */

static json_t *counts_of(const struct report *report)
{
    json_t *counts = json_array();
    for (int fate = 0; fate < ROW_FATES; fate++) {
        if (report->counts[fate] > 0) {
            json_array_append_new(counts, json_pack("{s:s, s:I}", "fate", row_fate_name(fate),
                                                    "count", (json_int_t)report->counts[fate]));
        }
    }
    return counts;
}

static json_t *next_row(struct report *report)
{
    struct report_row row;
    return report_next(report, &row) ? report_row_json(report, &row) : NULL;
}

/* A broker group that is configured separately and is down may be unknown to the nameserver. */
static void print_groups(FILE *out, const struct report *report)
{
    for (size_t i = 0; !report->is_incomplete && i < json_array_size(report->broker_groups); i++) {
        (void)fprintf(out, "%s%s%s", i == 0 ? "Broker groups read: " : ", ",
                      json_string_value(json_array_get(report->broker_groups, i)),
                      i + 1 == json_array_size(report->broker_groups) ? "\n\n" : "");
    }
}

static void print_json(struct cli *cli, struct report *report)
{
    json_t *counts = counts_of(report);
    const char *before = "\n";
    (void)fputs("{\"rows\": [", cli->out);
    for (json_t *row; (row = next_row(report)) != NULL; before = ",\n") {
        (void)fputs(before, cli->out);
        output_json_line(cli->out, row);
        json_decref(row);
    }
    (void)fputs("\n], \"brokerGroups\": ", cli->out);
    output_json_line(cli->out, report->broker_groups);
    (void)fputs(", \"counts\": ", cli->out);
    output_json_line(cli->out, counts);
    (void)fprintf(cli->out, report->is_statement ? "}\n" : ", \"repeated\": %lld}\n",
                  (long long)report->repeated);
    json_decref(counts);
}

/* For a table or CSV: has the row's messages in its detail, and takes the line 0 away. */
static json_t *flatten(json_t *row)
{
    const json_t *messages = json_object_get(row, "messages");
    if (messages != NULL) {
        SCOPED(buf_close) struct buf detail = {};
        buf_put_text(&detail, json_member_word(row, "detail"));
        for (size_t i = 0; i < json_array_size(messages); i++) {
            const json_t *message = json_array_get(messages, i);
            const char *remedy = json_member_word(message, "remedy");
            buf_printf(&detail, "%s%s is %s (%s%s%s)", i == 0 ? ": " : "; ",
                       json_member_word(message, "name"), json_member_word(message, "fate"),
                       json_member_word(message, "detail"),
                       remedy[0] == '\0' ? "" : "; if it is owed: ", remedy);
        }
        json_object_set_new(row, "detail", json_slice(buf_slice(&detail)));
    }
    if (json_member_number(row, "line") == 0) {
        json_object_del(row, "line");
    }
    return row;
}

static void print_csv(struct cli *cli, struct report *report)
{
    static const char *const listed[] = {"line", "key",    "fate",   "copies",
                                         "name", "remedy", "settle", "detail"};
    static const char *const stated[] = {"key",      "fate",      "allKeys", "id",    "tag",
                                         "bornTime", "storeTime", "name",    "detail"};
    const char *const *members = report->is_statement ? stated : listed;
    size_t count = report->is_statement ? OUTPUT_COUNT(stated) : OUTPUT_COUNT(listed);
    output_csv_row(cli->out, NULL, members, count);
    for (json_t *row; (row = next_row(report)) != NULL; json_decref(row)) {
        output_csv_row(cli->out, flatten(row), members, count);
    }
}

static void print_tables(struct cli *cli, struct report *report)
{
    static const struct column listed[] = {{"LINE", "line"},     {"KEY", "key"},
                                           {"FATE", "fate"},     {"COPIES", "copies"},
                                           {"REMEDY", "remedy"}, {"DETAIL", "detail"}};
    static const struct column stated[] = {{"KEY", "key"},      {"FATE", "fate"},
                                           {"TAG", "tag"},      {"STORED", "storeTime"},
                                           {"MESSAGE", "name"}, {"ID", "id"}};
    static_assert(sizeof listed == sizeof stated);
    const struct column totals[] = {{"FATE", "fate"},
                                    {report->is_statement ? "MESSAGES" : "PAYMENTS", "count"}};
    json_t *rows = counts_of(report);
    output_table(cli->out, rows, totals, OUTPUT_COUNT(totals));
    do {
        json_array_clear(rows);
        for (json_t *row; json_array_size(rows) < HELD_MAX && (row = next_row(report)) != NULL;) {
            if (!report->is_statement && json_object_get(row, "settle") != NULL) {
                json_object_set_new(
                    row, "remedy", json_sprintf("%s --note TEXT", json_member_word(row, "settle")));
            } else if (!report->is_statement && json_object_get(row, "remedy") == NULL &&
                       json_object_get(row, "name") != NULL &&
                       json_member_number(row, "line") > 0) {
                json_object_set_new(row, "detail",
                                    json_sprintf("%s: %s", json_member_word(row, "name"),
                                                 json_member_word(row, "detail")));
            }
            json_array_append_new(rows, flatten(row));
        }
        if (json_array_size(rows) > 0) {
            (void)fputc('\n', cli->out);
            output_table(cli->out, rows, report->is_statement ? stated : listed,
                         OUTPUT_COUNT(listed));
        }
    } while (json_array_size(rows) == HELD_MAX);
    json_decref(rows);
}

static enum cli_exit conclude(struct cli *cli, const struct reconcile_request *request,
                              const struct report *report)
{
    long long unknown = report->counts[FATE_UNKNOWN];
    long long stuck = -report->under_way - unknown;
    for (int fate = 0; fate < ROW_FATES; fate++) {
        stuck += fate == FATE_FINISHED || fate == FATE_SETTLED ? 0 : report->counts[fate];
    }
    if (report->is_statement) {
        return report->is_incomplete
                   ? cli_fail(cli, CLI_UNREACHABLE, "the statement is incomplete")
                   : cli_fail(cli, CLI_OK, "no list was given, so nothing was compared");
    }
    if (report->is_incomplete) {
        cli_fail(cli, CLI_OK, "not everything was read, so act on no row; run this again");
    } else if (report->has_empty_list) {
        cli_fail(cli, CLI_OK, "the list has no key; check that the window had no payments");
    } else if (report->may_have_header) {
        cli_fail(cli, CLI_OK, "line 1 matches nothing; if it is a header, give --column NAME");
    } else if (report->unlisted > 0 && (request->since == NULL || request->until == NULL)) {
        cli_fail(cli, CLI_OK,
                 "messages that the list lacks: %lld; give the list's --since and --until, or "
                 "--partial if it has only some payments",
                 (long long)report->unlisted);
    } else if (report->unremedied > 0) {
        cli_fail(cli, CLI_OK,
                 "rows without a remedy: %lld; check each, and once the books agree, `raftmq "
                 "message settle` "
                 "closes them",
                 (long long)report->unremedied);
    }
    return unknown > 0 || report->is_incomplete
               ? cli_fail(cli, CLI_UNREACHABLE,
                          "the result is incomplete; unknown: %lld, needing an operator: %lld",
                          unknown, stuck)
           : stuck > 0 ? cli_fail(cli, CLI_DEGRADED, "payments that need an operator: %lld", stuck)
           : report->under_way > 0
               ? cli_fail(cli, CLI_PENDING, "payments under way: %lld; run this again later",
                          (long long)report->under_way)
               : CLI_OK;
}

static enum cli_exit run_reconcile(struct cli *cli, const void *options, char **arguments)
{
    struct reconcile_request request = *(const struct reconcile_request *)options;
    FILE *in = NULL;
    request.topic = arguments[0];
    enum cli_exit code = open_list(cli, arguments[1], &in);
    SCOPED(report_release)
    struct report report = {in == NULL, .keeps_closed = in == NULL || cli->json || cli->csv};
    if (code == CLI_OK && in == NULL && (request.column != NULL || request.partial)) {
        return cli_fail(cli, CLI_USAGE, "--column and --partial need a list");
    }
    code = code == CLI_OK ? make_report(cli, &request, in, &report) : code;
    if (code != CLI_OK) {
        return code;
    }
    if (!cli->json) {
        print_groups(cli->err, &report);
    }
    (cli->json ? print_json : cli->csv ? print_csv : print_tables)(cli, &report);
    (void)fflush(cli->out);
    code = spool_check(cli, &report.rows);
    return code == CLI_OK ? conclude(cli, &request, &report) : code;
}

enum cli_exit reconcile_page(struct cli *cli, const struct reconcile_request *request,
                             struct slice list)
{
    SCOPED(report_release) struct report report = {};
    FILE *in = list.size == 0 ? NULL : fmemopen((void *)list.data, list.size, "r");
    enum cli_exit code = in == NULL ? cli_fail(cli, CLI_USAGE, "the list has no key")
                                    : make_report(cli, request, in, &report);
    if (code != CLI_OK) {
        return code;
    }
    json_t *rows = json_array();
    for (json_t *row; json_array_size(rows) < HELD_MAX && (row = next_row(&report)) != NULL;) {
        json_array_append_new(rows, row);
    }
    output_json(cli, json_pack("{s:o, s:o, s:I, s:b, s:b}", "rows", rows, "counts",
                               counts_of(&report), "repeated", (json_int_t)report.repeated, "more",
                               report.rows.count > HELD_MAX, "incomplete", report.is_incomplete));
    return spool_check(cli, &report.rows);
}

static enum cli_exit run_pasted(struct cli *cli, const void *options, char **arguments)
{
    struct reconcile_request request = *(const struct reconcile_request *)options;
    request.topic = arguments[0];
    if (cli->upload == NULL) {
        return reconcile_page(cli, &request, slice_text(arguments[1]));
    }
    request.progress = cli->upload->progress;
    request.context = cli->upload->context;
    return arguments[1] == NULL ? reconcile_page(cli, &request, cli->upload->bytes)
                                : cli_fail(cli, CLI_USAGE, "give a list or an upload, not both");
}

/* --- Remedies ----------------------------------------------------------------------------- */

/* Runs the command of a ROW_REMEDY. The brokers reject a second delivery of each kind, so it needs
 * no lock. It is skipped if another run or an operator has dealt with its message meanwhile. */
static enum cli_exit apply(const struct cli *cli, const char *remedy, bool *is_skipped)
{
    struct cli inner = *cli;
    const char *words[WORDS_MAX + 1] = {};
    char *text = mem_copy_text(slice_text(remedy));
    char *rest = text;
    for (size_t i = 0; i < WORDS_MAX && rest[0] != '\0'; i++) {
        words[i] = strsep(&rest, "\n");
    }
    inner.json = true;
    inner.results = json_array();
    enum status rejection = STATUS_OK;
    inner.rejection = &rejection;
    char said[4096] = "";
    FILE *err = fmemopen(said, sizeof said - 1, "w");
    inner.err = err != NULL ? err : cli->err;
    enum cli_exit code = cli_run(&inner, words);
    if (err != NULL) {
        (void)fclose(err);
    }
    const json_t *replayed = json_object_get(json_array_get(inner.results, 0), "replayed");
    *is_skipped = code == CLI_OK ? replayed != NULL && json_integer_value(replayed) == 0
                                 : rejection == STATUS_EXISTS || rejection == STATUS_SETTLED ||
                                       rejection == STATUS_TRANSACTION_DECIDED;
    if (!*is_skipped) {
        (void)fputs(said, cli->err);
    }
    json_decref(inner.results);
    free(text);
    return *is_skipped ? CLI_OK : code;
}

/* `rows` has a row for each command in `remedies`. An outage or a denial ends the work. */
static enum cli_exit apply_all(struct cli *cli, json_t *remedies, const json_t *rows)
{
    enum cli_exit worst = CLI_OK;
    size_t i = 0;
    for (void *at = json_object_iter(remedies); at != NULL;
         at = json_object_iter_next(remedies, at)) {
        bool is_over = worst == CLI_UNREACHABLE || (cli->denial != NULL && cli->denial->told);
        bool is_skipped = false;
        if (!is_over) {
            progress_note("tried %zu of %zu remedies", i, json_array_size(rows));
        }
        enum cli_exit code = is_over ? worst : apply(cli, json_object_iter_key(at), &is_skipped);
        worst = code == CLI_OK ? worst : code == CLI_UNREACHABLE ? code : CLI_FAILED;
        json_object_set_new(json_array_get(rows, i++), "result",
                            is_skipped       ? json_string("skipped")
                            : code == CLI_OK ? json_outcome(cli, "applied")
                                             : json_string(is_over ? "not tried" : "failed"));
    }
    return worst;
}

static enum cli_exit run_remedy(struct cli *cli, const void *options, char **arguments)
{
    static const struct column columns[] = {{"LINE", "line"},
                                            {"KEY", "key"},
                                            {"FATE", "fate"},
                                            {"REMEDY", "remedy"},
                                            {"RESULT", "result"}};
    struct reconcile_request request = *(const struct reconcile_request *)options;
    SCOPED(report_release) struct report report = {};
    FILE *in = NULL;
    request.topic = arguments[0];
    enum cli_exit code = open_list(cli, arguments[1], &in);
    code = code == CLI_OK ? make_report(cli, &request, in, &report) : code;
    if (code != CLI_OK) {
        return code;
    }
    json_t *remedies = json_object();
    json_t *rows = json_array();
    for (struct report_row row; report_next(&report, &row);) {
        const char *remedy = row.texts[ROW_REMEDY];
        if (remedy[0] != '\0' && json_object_get(remedies, remedy) == NULL) {
            json_object_set_new_nocheck(remedies, remedy, json_true());
            json_array_append_new(rows, report_row_json(&report, &row));
        }
    }
    size_t count = json_array_size(rows);
    bool applies = request.yes || cli->dry_run || count == 0;
    code = spool_check(cli, &report.rows);
    print_groups(cli->err, &report);
    if (code == CLI_OK && !applies && in != stdin && prompt_is_possible(cli)) {
        output_table(cli->err, rows, columns, OUTPUT_COUNT(columns) - 1);
        code = prompt_go_on(cli);
        applies = true;
    }
    if (code == CLI_OK) {
        code = applies ? apply_all(cli, remedies, rows) : CLI_FAILED;
        output_rows(cli, json_incref(rows), columns, OUTPUT_COUNT(columns) - !applies);
        (void)fflush(cli->out);
    }
    if (report.unremedied > 0) {
        cli_fail(cli, CLI_OK, "rows without a remedy: %lld; `raftmq message reconcile` shows them",
                 (long long)report.unremedied);
    }
    json_decref(remedies);
    json_decref(rows);
    return !applies && code == CLI_FAILED
               ? cli_fail(cli, code, "nothing was changed; --yes applies these %zu", count)
           : code == CLI_OK && report.is_incomplete ? CLI_UNREACHABLE
                                                    : code;
}

/* --- The commands ------------------------------------------------------------------------- */

#define FLAG(letter, name, type, argument, help)                                                   \
    {letter, #name, type, argument, help, offsetof(struct reconcile_request, name), 0, 0}
#define WINDOW_FLAGS                                                                               \
    FLAG('g', group, CLI_TEXT, "NAME", "the consumer group that must finish each payment"),        \
        FLAG('c', column, CLI_TEXT, "NAME|NUMBER", "the column that has the keys"),                \
        FLAG('s', since, CLI_TEXT, "TIME", "only messages sent at or after this time"),            \
        FLAG('U', until, CLI_TEXT, "TIME", "only messages sent before this time"),                 \
        FLAG('T', tag, CLI_TEXT, "TAGS", "only messages with one of these tags: \"a || b\""),      \
        FLAG('p', partial, CLI_SWITCH, NULL, "the list has only some of the window's payments")

static const struct cli_flag flags[] = {WINDOW_FLAGS, {}};
static const struct cli_flag remedy_flags[] = {
    WINDOW_FLAGS, FLAG('y', yes, CLI_SWITCH, NULL, "apply them without asking"), {}};

const struct cli_command message_reconcile_commands[] = {
    {.noun = "message",
     .verb = "reconcile",
     .arguments = "-g GROUP TOPIC [FILE]",
     .summary = "Check that a consumer group has finished exactly a list's payments",
     .notes = "The file, or standard input, has a key or transaction id on each line, or in a\n"
              "column of CSV or TSV. The command matches each line with one message of the\n"
              "window, lists what is not finished and what the list lacks, and changes nothing.\n"
              "Without a list, it prints each message of the window. It also takes -o csv.\n"
              "\n"
              "It exits with 0 if all are finished or settled, 6 if some are under way, 5 if some\n"
              "need an operator, and 4 if some are unknown.\n",
     .flags = flags,
     .options_size = sizeof(struct reconcile_request),
     .arguments_min = 1,
     .arguments_max = 2,
     .has_csv = true,
     .run = run_reconcile},
    {.noun = "message",
     .verb = "remedy",
     .arguments = "-g GROUP TOPIC FILE",
     .summary = "Apply the remedies that `message reconcile` prints",
     .notes = "It reconciles anew, shows the remedies, and asks. In a script it only shows them,\n"
              "unless you give --yes. FILE may be - for standard input. Running it twice, or\n"
              "beside another run, delivers nothing twice.\n",
     .flags = remedy_flags,
     .options_size = sizeof(struct reconcile_request),
     .arguments_min = 2,
     .arguments_max = 2,
     .run = run_remedy,
     .preview = run_remedy},
    {},
};

/* The console's: it takes the list itself, and opens no file. */
const struct cli_command reconcile_page_commands[] = {
    {.noun = "message",
     .verb = "reconcile",
     .flags = flags,
     .options_size = sizeof(struct reconcile_request),
     .arguments_min = 1,
     .arguments_max = 2,
     .run = run_pasted},
    {},
};
