#include "admin/cluster/nodes/operations.h"

#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "common/base/clock.h"
#include "common/base/scoped.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <string.h>
#include <unistd.h>

enum {
    POLL_MS = 250,
    /* The least time between progress lines that differ only in what the operation waits for. */
    PROGRESS_MS = 5000,
    LINE_SIZE = 512,
    FOLLOW_PATIENCE_MS = 120000,
    /* How long to wait for the metadata group to start moving a replica, which it does after the
     * broker groups' next reports. */
    METADATA_START_MS = 10000,
    ROUTES_PATIENCE_MS = 10000,
    ROUTES_POLL_MS = 50,
};

const struct change_options change_defaults = {.grace_s = -1};

static uint64_t now_ms(void)
{
    return clock_monotonic_ms(clock_system());
}

/* With JSON output, progress goes to standard error, so that standard output stays one document. */
static FILE *progress_file(const struct cli *cli)
{
    return cli->json ? cli->err : cli->out;
}

static void put_outcome(json_t *row, const struct topology_operation *operation)
{
    bool failed = operation->failure[0] != '\0';
    json_object_set_new(row, "state",
                        json_string(failed && operation->state == OPERATION_CANCELED
                                        ? "failed"
                                        : operation_state_name(operation->state)));
    if (failed) {
        json_object_set_new(row, "failure", json_string(operation->failure));
    }
}

/* --- Plans -------------------------------------------------------------------------------- */

void change_request_init(struct change_request *request, const char *action,
                         const struct change_options *options)
{
    struct draft *draft = &request->draft;
    request->options = options;
    draft_init_json(draft, REQUEST_RAFTMQ_CLUSTER_CHANGE, 1);
    draft_text(draft, "action", slice_text(action));
    draft_flag(draft, "dryRun", options->dry_run);
    draft_flag(draft, "confirm", options->yes);
    draft_flag(draft, "force", options->force);
    draft_number(draft, "replicas", options->replicas);
    if (options->grace_s >= 0) {
        draft_number(draft, "graceMs", options->grace_s * 1000);
    }
    if (options->nodes != NULL) {
        draft_text(draft, "nodes", slice_text(options->nodes));
    }
}

static void print_notes(FILE *out, const json_t *plan, const char *key, const char *label)
{
    size_t i;
    const json_t *note;
    json_array_foreach(json_object_get(plan, key), i, note)
    {
        output_line(out, "%s%s", label, json_is_string(note) ? json_string_value(note) : "");
    }
}

static void print_plan(FILE *out, const json_t *plan)
{
    size_t i;
    const json_t *move;
    json_array_foreach(json_object_get(plan, "moves"), i, move)
    {
        const char *group = json_member_word(move, "group");
        json_int_t from = json_member_number(move, "from");
        json_int_t to = json_member_number(move, "to");
        if (from == 0) {
            output_line(out, "%s gains a replica on node %lld.", group, to);
        } else if (to == 0) {
            output_line(out, "%s loses its replica on node %lld.", group, from);
        } else {
            output_line(out, "%s moves from node %lld to node %lld.", group, from, to);
        }
    }
    json_int_t size = json_member_number(plan, "bytesToCopy");
    if (size > 0) {
        output_line(out, "About %lld MiB will be copied.", (size >> 20) + 1);
    }
    print_notes(out, plan, "steps", "");
    print_notes(out, plan, "warnings", "warning: ");
    print_notes(out, plan, "blockers", "blocked: ");
}

enum cli_exit change_submit(struct cli *cli, struct record *record, struct change_request *request,
                            json_t **plan)
{
    SCOPED(cli_reply_close) struct cli_reply reply = {};
    *plan = NULL;
    enum cli_exit code = record_open(cli, request->options->via, record);
    if (code != CLI_OK) {
        return code;
    }
    code = record_call(cli, record, &request->draft.command, RECORD_PATIENCE_MS, &reply);
    if (code != CLI_OK) {
        return code;
    }
    *plan = json_parse(reply.command.body);
    if (!json_is_object(*plan)) {
        return cli_nonsense(cli, slice_text("cluster record"));
    }
    if (!cli->json) {
        print_plan(cli->out, *plan);
    }
    if (json_array_size(json_object_get(*plan, "blockers")) > 0) {
        return cli_fail(cli, CLI_FAILED, "nothing was changed, because the plan is blocked");
    }
    if (request->options->dry_run) {
        output_line(progress_file(cli), "This was a dry run: nothing was changed.");
    } else if (json_is_true(json_object_get(*plan, "changes")) &&
               !json_is_true(json_object_get(*plan, "started"))) {
        return cli_fail(cli, CLI_FAILED, "nothing was changed; --yes accepts the warnings");
    }
    return CLI_OK;
}

enum cli_exit change_run(struct cli *cli, struct change_request *request)
{
    const struct change_options *options = request->options;
    struct slice action = {};
    struct record record;
    json_t *plan;
    command_find(&request->draft.command, "action", &action);
    enum operation_state wanted =
        slice_equals_text(action, "cancel") ? OPERATION_CANCELED : OPERATION_DONE;
    enum cli_exit code = change_submit(cli, &record, request, &plan);
    uint32_t id = (uint32_t)json_member_number(plan, "operation");
    bool runs = code == CLI_OK && id != 0 && !options->dry_run;
    if (runs && options->no_wait) {
        output_line(progress_file(cli), "`raftmq operation wait %u` follows the operation.", id);
    } else if (runs) {
        code = operation_follow(cli, &record, id, wanted, options->within_s);
        const struct topology_operation *operation = topology_operation(record.topology, id);
        if (operation != NULL) {
            put_outcome(plan, operation);
        }
    }
    if (cli->json && plan != NULL) {
        output_json(cli, json_incref(plan));
    }
    json_decref(plan);
    record_close(&record);
    return code;
}

/* --- Operations --------------------------------------------------------------------------- */

static unsigned moves_left(const struct topology *topology, uint32_t operation)
{
    unsigned count = 0;
    for (size_t i = 0; i < topology->move_count; i++) {
        count += topology->moves[i].operation == operation;
    }
    return count;
}

static json_t *subject_of(const struct topology *topology,
                          const struct topology_operation *operation)
{
    if (operation->kind == KIND_DECOMMISSION) {
        return json_sprintf("node %d", operation->subject);
    }
    const struct topology_group *group = topology_group_numbered(topology, operation->subject);
    return json_string(operation->kind == KIND_REBALANCE || group == NULL ? "cluster"
                                                                          : group->name.text);
}

json_t *operation_row(const struct record *record, const struct topology_operation *operation)
{
    json_t *row = json_pack(
        "{s:I, s:s, s:o, s:I, s:I, s:s, s:I, s:I}", "id", (json_int_t)operation->id, "kind",
        operation_kind_name(operation->kind), "subject", subject_of(record->topology, operation),
        "movesLeft", (json_int_t)moves_left(record->topology, operation->id), "movesTotal",
        (json_int_t)operation->moves_total, "waitsFor", record_wait_text(record, operation->id),
        "beganTime", (json_int_t)operation->began_ms, "endedTime", (json_int_t)operation->ended_ms);
    put_outcome(row, operation);
    return row;
}

struct progress {
    uint64_t printed_ms; /* When the last progress line was printed, or 0 before the first. */
    unsigned left;
    char waits[LINE_SIZE];
};

static void print_progress(FILE *out, const struct record *record,
                           const struct topology_operation *operation, struct progress *progress)
{
    char moves[64] = "";
    const char *waits = record_wait_text(record, operation->id);
    unsigned left = moves_left(record->topology, operation->id);
    bool due = progress->waits[0] == '\0' || now_ms() >= progress->printed_ms + PROGRESS_MS;
    if (left == progress->left &&
        !(due && waits[0] != '\0' && strcmp(waits, progress->waits) != 0)) {
        return;
    }
    if (operation->moves_total > 0) {
        snprintf(moves, sizeof moves, "%u of %u moves left%s", left, operation->moves_total,
                 waits[0] != '\0' ? "; " : "");
    }
    output_line(out, "  %s%s%s", moves, waits[0] != '\0' ? "waiting for " : "", waits);
    progress->printed_ms = now_ms();
    progress->left = left;
    snprintf(progress->waits, sizeof progress->waits, "%s", waits);
}

/* True if each nameserver lists or omits the broker group as its state requires. A nameserver that
 * does not respond is ignored, since it cannot mislead a command. */
static bool nameservers_agree(struct cli *cli, const struct topology_group *group)
{
    bool agree = true;
    const char *address;
    struct command request;
    command_init_request(&request, REQUEST_GET_BROKER_CLUSTER_INFO, 1);
    for (size_t i = 0; agree && (address = raftmq_client_nameserver(cli->client, i)) != NULL; i++) {
        struct cli_reply reply = {};
        struct brokers brokers = {};
        if (cli_call(cli, address, &request, &reply) && reply.command.code == RESPONSE_SUCCESS &&
            cluster_info_decode(reply.command.body, &brokers.body, &brokers.info) == STATUS_OK) {
            bool listed = brokers_group(&brokers, group->name.text) != NULL;
            agree = listed == group_state_is_listed(group->state);
        }
        brokers_close(&brokers);
        cli_reply_close(&reply);
    }
    return agree;
}

/* Waits until the nameservers reflect an added or retired broker group. Nodes act on the record
 * with a short delay, and the user's next command looks groups up at the nameservers. */
static void await_routes(struct cli *cli, const struct topology *topology,
                         const struct topology_operation *operation)
{
    bool changes = operation->kind == KIND_ADD_GROUP || operation->kind == KIND_RETIRE_GROUP;
    const struct topology_group *group =
        changes ? topology_group_numbered(topology, operation->subject) : NULL;
    uint64_t until_ms = now_ms() + ROUTES_PATIENCE_MS;
    while (group != NULL && !nameservers_agree(cli, group)) {
        if (now_ms() >= until_ms) {
            cli_fail(cli, CLI_OK, "a nameserver %s %s; see `raftmq doctor`",
                     group_state_is_listed(group->state) ? "does not list" : "still lists",
                     group->name.text);
            return;
        }
        usleep(ROUTES_POLL_MS * 1000);
    }
}

static enum cli_exit report_end(struct cli *cli, const struct topology_operation *operation,
                                enum operation_state wanted)
{
    const char *state = operation_state_name(operation->state);
    if (operation->state != wanted && operation->failure[0] != '\0') {
        return cli_fail(cli, CLI_FAILED, "operation %u failed: %s", operation->id,
                        operation->failure);
    }
    if (operation->state != wanted) {
        return cli_fail(cli, CLI_FAILED, "operation %u is %s", operation->id, state);
    }
    output_line(progress_file(cli), "Operation %u is %s.", operation->id, state);
    return CLI_OK;
}

enum cli_exit operation_follow(struct cli *cli, struct record *record, uint32_t id,
                               enum operation_state wanted, int64_t within_s)
{
    struct progress progress = {};
    uint64_t until_ms = within_s == 0 ? UINT64_MAX : now_ms() + (uint64_t)within_s * 1000;
    bool announced = false;
    for (uint64_t now = now_ms(); now < until_ms; now = now_ms()) {
        uint64_t rest_ms = until_ms - now;
        enum cli_exit code =
            record_read(cli, record, rest_ms < FOLLOW_PATIENCE_MS ? rest_ms : FOLLOW_PATIENCE_MS);
        if (code != CLI_OK) {
            return cli_fail(cli, code, "`raftmq operation wait %u` follows the operation again",
                            id);
        }
        const struct topology_operation *operation = topology_operation(record->topology, id);
        if (operation == NULL) {
            return cli_fail(cli, CLI_NOT_FOUND, "the cluster record has no operation %u", id);
        }
        if (operation->state == OPERATION_DONE || operation->state == OPERATION_CANCELED) {
            await_routes(cli, record->topology, operation);
            return report_end(cli, operation, wanted);
        }
        if (!announced) {
            output_line(progress_file(cli), "Operation %u is %s. Ctrl-C does not stop it%s.", id,
                        operation_state_name(operation->state),
                        operation->state == OPERATION_RUNNING ? "; `raftmq operation cancel` does"
                                                              : "");
            announced = true;
            progress_note("operation %u goes on", id);
        }
        print_progress(progress_file(cli), record, operation, &progress);
        usleep(POLL_MS * 1000);
    }
    return cli_fail(cli, CLI_UNREACHABLE,
                    "operation %u goes on; `raftmq operation wait %u` follows it again", id, id);
}

/* --- The metadata group ------------------------------------------------------------------- */

static bool holds_other_group(const struct topology *topology, uint64_t node, const char *broker)
{
    bool holds = false;
    for (size_t i = 1; broker != NULL && i < topology->group_count; i++) {
        holds |= node_set_has(&topology->groups[i].replicas, node) &&
                 strcmp(topology->groups[i].name.text, broker) != 0;
    }
    return holds;
}

enum cli_exit metadata_wait_without(struct cli *cli, int64_t node, const char *broker,
                                    uint64_t deadline_ms)
{
    struct cli quiet = *cli;
    struct record record;
    quiet.err = NULL;
    bool member = record_open(&quiet, broker, &record) == CLI_OK &&
                  node_set_has(&record.topology->groups[0].replicas, (uint64_t)node) &&
                  !holds_other_group(record.topology, (uint64_t)node, broker);
    bool was_member = member;
    bool moving = false;
    uint64_t moved_ms = now_ms();
    while (member && now_ms() < deadline_ms && now_ms() < moved_ms + METADATA_START_MS &&
           record_read(&quiet, &record, METADATA_START_MS) == CLI_OK) {
        member = node_set_has(&record.topology->groups[0].replicas, (uint64_t)node);
        moving = moves_left(record.topology, 0) > 0;
        moved_ms = moving ? now_ms() : moved_ms;
        usleep(member ? POLL_MS * 1000 : 0);
    }
    record_close(&record);
    // This is only a warning unless a move timed out, because the node has left the broker groups.
    if (member) {
        return cli_fail(cli, moving && now_ms() >= deadline_ms ? CLI_UNREACHABLE : CLI_OK,
                        "node %lld is still in the metadata group; keep it running if you can, "
                        "and see `raftmq cluster status`",
                        (long long)node);
    }
    if (was_member && !cli->json) {
        output_line(cli->out, METADATA_GROUP " is without node %lld", (long long)node);
    }
    return CLI_OK;
}
