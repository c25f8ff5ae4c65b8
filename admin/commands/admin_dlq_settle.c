/* raftmq dlq replay, discard and purge. */
#include "admin/cluster/replay.h"
#include "admin/commands/admin_dlq.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "common/base/clock.h"
#include "common/remoting/codes.h"

#include <inttypes.h>
#include <stdlib.h>

enum { MARK_EVERY = 32 }; /* Letters. */

static const struct column replayed_members[] = {{"replayed", "replayed"},
                                                 {"settled before", "settledBefore"}};

static const struct column purged_columns[] = {
    {"BROKER", "broker"}, {"QUEUE", "queue"}, {"LETTERS", "letters"}};

/* --- Replay ------------------------------------------------------------------------------- */

struct replay_run {
    struct cli *cli;
    const struct dlq_replay_options *options;
    const struct letter_queues *queues;
    char **letters; /* Names, ended by NULL; none: all that are selected. */
    int64_t sent;
    int64_t before;
    int64_t held; /* Their messages are settled, but they stay open. */
};

/* The first letter asked for by name at or after `offset` of a queue; INT64_MAX if there is none.
 */
static int64_t next_named(const struct replay_run *run, const struct letter_queue *queue,
                          int64_t offset)
{
    int64_t next = INT64_MAX;
    for (char **at = run->letters; *at != NULL; at++) {
        int64_t named;
        if (letter_queue_named(run->queues, *at, &named) == queue && named >= offset &&
            named < next) {
            next = named;
        }
    }
    return next;
}

static bool wanted(const struct replay_run *run, const struct letter_queue *queue,
                   const struct message *letter)
{
    if (run->sent >= run->options->max) {
        return false;
    }
    return run->letters[0] == NULL
               ? letter_selected(&run->options->selection, letter)
               : next_named(run, queue, letter->queue_offset) == letter->queue_offset;
}

/* Replay it if it is wanted; is it settled now? One that is not wanted is asked about only if that
 * could move the mark. */
static enum cli_exit handle(struct replay_run *run, const struct letter_queue *queue,
                            const struct message *letter, bool ask, bool *settled)
{
    enum replay outcome;
    *settled = false;
    if (!wanted(run, queue, letter)) {
        return ask ? letter_has_copy(run->cli, queue, letter, settled) : CLI_OK;
    }
    enum cli_exit code = replay_letter(run->cli, queue, letter, &outcome);
    if (code != CLI_OK) {
        return code;
    }
    *settled = outcome != REPLAY_SETTLED;
    if (outcome == REPLAY_DIVERTED) {
        return cli_fail(run->cli, CLI_FAILED,
                        "%.*s has put the letter among the dead ones again: group %s holds queue "
                        "locks; stop its consumers and run this again in a minute",
                        SLICE_ARGS(queue->broker->name), queue->group.text);
    }
    run->sent += outcome == REPLAY_SENT;
    run->before += outcome == REPLAY_BEFORE || outcome == REPLAY_SETTLED;
    run->held += outcome == REPLAY_SETTLED;
    progress_note("replayed %lld dead letters", (long long)run->sent);
    return CLI_OK;
}

/* From the mark on; the mark follows as long as every letter so far is settled. */
static enum cli_exit replay_queue(struct replay_run *run, struct letter_queue *queue)
{
    struct letter_reader reader = {.queue = queue, .next = queue->mark, .end = queue->next};
    struct message letter;
    int64_t mark = queue->mark;
    bool unbroken = true;
    enum cli_exit code = CLI_OK;
    while (letter_reader_next(run->cli, &reader, &letter, &code)) {
        bool settled;
        code = handle(run, queue, &letter, unbroken, &settled);
        unbroken = unbroken && settled;
        mark = unbroken ? letter.queue_offset + 1 : mark;
        if (code == CLI_OK && mark - queue->mark >= MARK_EVERY) {
            code = letter_queue_settle(run->cli, queue, mark);
        }
        if (code != CLI_OK || (!unbroken && run->sent >= run->options->max)) {
            break;
        }
        if (!unbroken && run->letters[0] != NULL) { // Nothing between the named ones matters.
            reader.next = next_named(run, queue, reader.next);
        }
    }
    letter_reader_close(&reader);
    enum cli_exit marked = letter_queue_settle(run->cli, queue, mark);
    return code != CLI_OK ? code : marked;
}

/* All names are those of letters; what the mark has passed is settled. */
static enum cli_exit check_names(struct replay_run *run)
{
    for (char **at = run->letters; *at != NULL; at++) {
        struct slice broker;
        int32_t number;
        int64_t offset;
        if (!letter_id_parse(slice_text(*at), &broker, &number, &offset)) {
            return cli_fail(run->cli, CLI_USAGE,
                            "BROKER:QUEUE:OFFSET is wanted, as `dlq show` has it, not %s", *at);
        }
        const struct letter_queue *queue = letter_queue_named(run->queues, *at, &offset);
        if (queue == NULL || offset < queue->first || offset >= queue->next) {
            return cli_fail(run->cli, CLI_NOT_FOUND, "no such letter: %s", *at);
        }
        run->before += offset < queue->mark;
    }
    return CLI_OK;
}

/* Replaces run->letters with a new array of their ids, which the caller frees with free(). */
static enum cli_exit resolve_names(struct replay_run *run, const char *group)
{
    size_t count = 0;
    while (run->letters[count] != NULL) {
        count++;
    }
    char **ids = mem_zalloc(((count + 1) * sizeof *ids) + (count * LETTER_ID_SIZE));
    enum cli_exit code = CLI_OK;
    for (size_t i = 0; code == CLI_OK && i < count; i++) {
        ids[i] = (char *)(ids + count + 1) + (i * LETTER_ID_SIZE);
        code = letter_name_resolve(run->cli, group, run->letters[i], ids[i]);
    }
    run->letters = ids;
    return code == CLI_OK ? check_names(run) : code;
}

static bool selects(const struct letter_selection *selection)
{
    return selection->topic != NULL || selection->key != NULL || selection->message_id != NULL ||
           selection->since_s != 0;
}

enum cli_exit run_dlq_replay(struct cli *cli, const void *opaque, char **arguments)
{
    const struct dlq_replay_options *options = opaque;
    struct fan_out fan;
    struct letter_queues queues = {};
    struct replay_run run = {
        .cli = cli, .options = options, .queues = &queues, .letters = arguments + 1};
    int ways = (arguments[1] != NULL) + selects(&options->selection) + options->all;
    if (ways != 1) {
        return cli_fail(cli, CLI_USAGE,
                        "which letters: name them, or select them by --topic, --key, --message-id "
                        "or --since, or say --all");
    }
    fan_open(cli, &fan, options->selection.broker);
    enum cli_exit code = letter_queues_find(cli, &fan, arguments[0], &queues);
    if (code == CLI_OK) {
        code = resolve_names(&run, arguments[0]);
    }
    bool begun = code == CLI_OK;
    for (size_t i = 0; code == CLI_OK && i < queues.count; i++) {
        if (run.letters[0] == NULL || next_named(&run, &queues.queues[i], 0) != INT64_MAX) {
            code = replay_queue(&run, &queues.queues[i]);
        }
    }
    if (begun) { // Also what was done before it failed.
        output_object(cli,
                      json_pack("{s:I, s:I}", "replayed", (json_int_t)run.sent, "settledBefore",
                                (json_int_t)run.before),
                      replayed_members, OUTPUT_COUNT(replayed_members));
    }
    if (run.held > 0) {
        cli_fail(cli, CLI_OK,
                 "%lld were not replayed, since an operator has settled their messages%s",
                 (long long)run.held,
                 cli_hint(cli, "; close them with `raftmq dlq discard`, or run `raftmq message "
                               "settle --undo`"));
    }
    if (code == CLI_OK && run.sent >= options->max) {
        cli_fail(cli, CLI_OK, "stopped at the maximum of %lld; more messages may match",
                 (long long)options->max);
    }
    free(run.letters == arguments + 1 ? NULL : (void *)run.letters);
    letter_queues_close(&queues);
    fan_close(&fan);
    return code;
}

/* --- Discard ------------------------------------------------------------------------------ */

static enum cli_exit discard_one(struct cli *cli, struct letter_queue *queue, int64_t offset,
                                 const char *id, json_t *rows)
{
    struct letter_reader reader = {.queue = queue, .next = offset, .end = offset + 1};
    struct message letter;
    enum cli_exit code = CLI_OK;
    bool settled = offset < queue->mark || !letter_reader_next(cli, &reader, &letter, &code);
    enum status status = STATUS_OK;
    code = settled ? code : letter_has_copy(cli, queue, &letter, &settled);
    letter_reader_close(&reader);
    if (code == CLI_OK && !settled) {
        code = letter_queue_discard(cli, queue, offset, offset + 1, &status);
        settled = status == STATUS_EXISTS;
    }
    if (code == CLI_OK && status == STATUS_NOT_SUPPORTED) {
        code = cli_fail(cli, CLI_FAILED, "%.*s is no raftmq broker, and cannot discard one letter",
                        SLICE_ARGS(queue->broker->name));
    }
    if (code == CLI_OK) {
        json_array_append_new(rows, json_pack("{s:s, s:o}", "letter", id, "result",
                                              settled ? json_string("settled before")
                                                      : json_outcome(cli, "discarded")));
    }
    return code;
}

enum cli_exit run_dlq_discard(struct cli *cli, const void *options, char **arguments)
{
    static const struct column columns[] = {{"LETTER", "letter"}, {"RESULT", "result"}};
    (void)options;
    struct fan_out fan;
    struct letter_queues queues = {};
    // It replays none, but moves the marks past the letters that were replayed out of order.
    struct replay_run run = {.cli = cli,
                             .options = &(struct dlq_replay_options){.max = 0},
                             .queues = &queues,
                             .letters = arguments + 1};
    json_t *rows = json_array();
    fan_open(cli, &fan, NULL);
    enum cli_exit code = letter_queues_find(cli, &fan, arguments[0], &queues);
    code = code == CLI_OK ? resolve_names(&run, arguments[0]) : code;
    for (char **at = run.letters; code == CLI_OK && *at != NULL; at++) {
        int64_t offset;
        struct letter_queue *queue = letter_queue_named(&queues, *at, &offset);
        code = discard_one(cli, queue, offset, *at, rows);
        progress_note("done with the first %zu letters", json_array_size(rows));
    }
    output_changes(cli, rows, columns, OUTPUT_COUNT(columns));
    if (code == CLI_OK && !cli->dry_run) {
        letter_queues_close(&queues);
        fan_again(&fan);
        code = letter_queues_find(cli, &fan, arguments[0], &queues);
    }
    for (size_t i = 0; code == CLI_OK && !cli->dry_run && i < queues.count; i++) {
        code = replay_queue(&run, &queues.queues[i]);
    }
    free(run.letters == arguments + 1 ? NULL : (void *)run.letters);
    letter_queues_close(&queues);
    fan_close(&fan);
    return code;
}

/* --- Purge -------------------------------------------------------------------------------- */

/* Up to where: all that is there now, or the first letter that is too young. */
static enum cli_exit purge_end(struct cli *cli, const struct letter_queue *queue,
                               const struct dlq_purge_options *options, int64_t *end)
{
    struct command request;
    struct buf scratch = {};
    struct cli_reply reply = {};
    *end = queue->next;
    if (options->older_s == 0) {
        return CLI_OK;
    }
    int64_t time_ms = (int64_t)clock_wall_ms(clock_system()) - options->older_s * 1000;
    buf_reserve(&scratch, 64);
    command_init_request(&request, REQUEST_SEARCH_OFFSET_BY_TIMESTAMP, 1);
    command_add(&request, "topic", name_slice(&queue->topic));
    command_add_i64(&request, "queueId", queue->id, &scratch);
    command_add_i64(&request, "timestamp", time_ms, &scratch);
    enum cli_exit code = ask_leader(cli, queue->broker, &request, &reply);
    if (code == CLI_OK && command_i64(&reply.command, "offset", true, end) != STATUS_OK) {
        code = cli_nonsense(cli, queue->broker->name);
    }
    *end = *end > queue->next ? queue->next : *end < queue->mark ? queue->mark : *end;
    cli_reply_close(&reply);
    buf_close(&scratch);
    return code;
}

static enum cli_exit purge_queue(struct cli *cli, struct letter_queue *queue,
                                 const struct dlq_purge_options *options, json_t *rows)
{
    int64_t end;
    enum cli_exit code = purge_end(cli, queue, options, &end);
    if (code != CLI_OK || end == queue->mark) {
        return code;
    }
    json_t *row = json_pack("{s:o, s:i, s:I}", "broker", json_slice(queue->broker->name), "queue",
                            queue->id, "letters", (json_int_t)(end - queue->mark));
    enum status status;
    if (options->yes || cli->dry_run) {
        code = letter_queue_discard(cli, queue, queue->mark, end, &status);
        code = code == CLI_OK && status != STATUS_OK ? letter_queue_settle(cli, queue, end) : code;
    }
    if (code == CLI_OK) {
        json_array_append(rows, row);
    }
    json_decref(row);
    return code;
}

enum cli_exit run_dlq_purge(struct cli *cli, const void *opaque, char **arguments)
{
    const struct dlq_purge_options *options = opaque;
    struct fan_out fan;
    struct letter_queues queues = {};
    json_t *rows = json_array();
    fan_open(cli, &fan, options->broker);
    enum cli_exit code = letter_queues_find(cli, &fan, arguments[0], &queues);
    for (size_t i = 0; code == CLI_OK && i < queues.count; i++) {
        progress_note("%s %zu of %zu queues", options->yes && !cli->dry_run ? "purged" : "read", i,
                      queues.count);
        code = purge_queue(cli, &queues.queues[i], options, rows);
    }
    bool any = json_array_size(rows) > 0;
    if (code == CLI_OK || (any && options->yes)) { // Also what was done before it failed.
        output_rows(cli, rows, purged_columns, OUTPUT_COUNT(purged_columns));
    } else {
        json_decref(rows);
    }
    if (code == CLI_OK && any && !options->yes && !cli->dry_run) {
        code = cli_fail(cli, CLI_FAILED, "nothing was changed; --yes settles these");
    }
    letter_queues_close(&queues);
    fan_close(&fan);
    return code;
}
