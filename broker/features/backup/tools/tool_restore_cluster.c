/* Implements `raftmq restore cluster`, which shows a plan, or fills this node's data directory
 * according to a plan. */
#include "admin/format/fork_notice.h"
#include "admin/format/progress.h"
#include "broker/features/backup/io/restore/restored_replica.h"
#include "broker/features/backup/tools/data_root.h"
#include "broker/features/backup/tools/live_group.h"
#include "broker/host/rules/replica_plan.h"
#include "common/base/clock.h"
#include "common/base/scoped.h"

#include <inttypes.h>
#include <stdlib.h>

static const struct column plan_columns[] = {
    {"BROKER", "group"},
    {"BACKUP", "backup"},
    {"ENTRY", "index"},
    {"TIME", "pointTime"},
    {"COMPLETE THROUGH", "completeTime"},
};

static const struct column columns[] = {
    {"BROKER", "group"},   {"BACKUP", "backup"},        {"ENTRY", "index"},
    {"TIME", "pointTime"}, {"STATE HASH", "stateHash"},
};

static json_t *row_of(const struct planned_group *group)
{
    const struct backup_place *place = &group->log.signature.place;
    return json_pack("{s:o, s:s, s:I, s:I}", "group", json_slice(name_slice(&place->group)),
                     "backup", id_text(place->lineage).text, "index",
                     (json_int_t)group->point.index, "pointTime", (json_int_t)group->point.time_ms);
}

/* Appends an option to a command line, and quotes a value that a shell would not take as one
 * word. */
static void put_option(struct buf *command, const char *name, const char *value)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.,/@%";
    if (value == NULL) {
        return;
    }
    const char *quote = value[0] != '\0' && value[strspn(value, plain)] == '\0' ? "" : "'";
    buf_printf(command, " %s %s", name, quote);
    for (; *value != '\0'; value++) {
        buf_put(command, *value == '\'' ? "'\\''" : value, *value == '\'' ? 4 : 1);
    }
    buf_put_text(command, quote);
}

static void print_plan(struct backup_source *source, const struct restore_plan *plan)
{
    const struct archive_tool_options *options = source->options;
    struct cli *cli = source->cli;
    struct buf command = {};
    struct buf from = {};
    json_t *rows = json_array();
    for (size_t i = 0; i < plan->count; i++) {
        json_t *row = row_of(&plan->groups[i]);
        json_object_set_new(row, "completeTime",
                            json_integer((json_int_t)plan->groups[i].complete_ms));
        json_array_append_new(rows, row);
    }
    // The printed command names the cluster with --from, because the first restored nodes may run
    // and begin their own backups before the last node is restored.
    uint64_t cluster_id = source->signatures[0].cluster_id;
    buf_put_text(&from, options->from != NULL ? options->from : id_text(cluster_id).text);
    buf_put_text(&command, "raftmq restore cluster");
    put_option(&command, "-c", options->config);
    put_option(&command, "--from",
               options->from != NULL || cluster_id != 0 ? buf_text(&from) : NULL);
    put_option(&command, "--skip", options->skip);
    buf_put_text(&command, options->accept_loss ? " --accept-loss" : "");
    put_option(&command, "--point", plan->point);
    if (cli->json) {
        output_json(cli, json_pack("{s:O, s:s, s:o}", "groups", rows, "point", plan->point,
                                   "command", json_slice(buf_slice(&command))));
    } else {
        output_table(cli->out, rows, plan_columns, OUTPUT_COUNT(plan_columns));
        fprintf(cli->out,
                "\nNothing was changed. Run this on every node, with the same point:\n\n");
        output_line(cli->out, "  %s", buf_text(&command));
    }
    fflush(cli->out);
    for (size_t i = 0; i < source->settings.listed_count; i++) {
        const char *name = source->settings.listed[i].name.text;
        if (restore_plan_find(plan, name) == NULL) {
            cli_fail(cli, CLI_OK, "%s is not restored, and will start empty", name);
        }
    }
    json_decref(rows);
    buf_close(&from);
    buf_close(&command);
}

/* Warns of what the restored group will do by itself once it starts, while the operator can still
 * prevent it. */
static void warn_of_start(struct cli *cli, const struct replica_restore *restore)
{
    const char *name = restore->group->name.text;
    if (restore->losses.count > 0) {
        cli_fail(cli, CLI_OK, "%s: %s; consumers stop at those messages until they are purged",
                 name, restore->losses.text);
    }
    if (restore->migrating) {
        cli_fail(cli, CLI_OK,
                 "%s was part of a migration, which continues when it starts, and may fence or "
                 "reconfigure the same source; keep a drill off that network",
                 name);
    }
    const struct overdue *overdue = &restore->overdue;
    const struct overdue_topics *topics =
        overdue->by_node.count > 0 ? &overdue->by_node : &overdue->by_state;
    if (topics->count > 0) {
        cli_fail(cli, CLI_OK,
                 "%s: once retention resumes, it deletes old messages of %.*s (topics "
                 "affected: %" PRIu64 ")",
                 name, SLICE_ARGS(buf_slice(&topics->example)),
                 overdue->by_node.count + overdue->by_state.count);
    }
}

static enum cli_exit restore_group(struct backup_source *source, struct data_root *root,
                                   struct replica_restore *restore,
                                   const struct planned_group *group, json_t *rows)
{
    const char *name = restore->group->name.text;
    char path[GROUP_PATH_SIZE];
    enum cli_exit code = data_root_begin(root, name, path);
    if (code != CLI_OK) {
        return code;
    }
    if (!source->cli->json) {
        cli_fail(source->cli, CLI_OK, "restoring %s", name);
    }
    restore->directory = path;
    code = source_fail(source, name, restored_replica_write(restore, &group->log, &group->point));
    restore->directory = NULL;
    if (code == CLI_OK) {
        warn_of_start(source->cli, restore);
    }
    overdue_close(&restore->overdue);
    json_t *row = row_of(group);
    json_object_set_new(row, "stateHash", json_string(id_text(restore->hash).text));
    json_array_append_new(rows, row);
    return code;
}

static enum cli_exit restore_node(struct backup_source *source, const struct restore_plan *plan,
                                  const struct replica_plan *replicas)
{
    struct data_root root;
    json_t *rows = json_array();
    enum cli_exit code = data_root_open(&root, source->cli, source->settings.store_path.text);
    bool begun = code == CLI_OK;
    struct buf groups = {};
    // Without a cluster record, the list of groups stays empty, because a group may have peers that
    // other configurations define.
    for (size_t i = 0; source->signatures[0].cluster_id != 0 && i < source->settings.listed_count;
         i++) {
        buf_printf(&groups, "%s;", source->settings.listed[i].name.text);
    }
    for (size_t i = 0; i < replicas->count && code == CLI_OK; i++) {
        struct replica_restore restore = {.settings = &source->settings,
                                          .group = &replicas->replicas[i].group,
                                          .log = &source->log,
                                          .accept_loss = source->options->accept_loss,
                                          .term = plan->term,
                                          .groups = buf_slice(&groups),
                                          .now_ms = clock_wall_ms(clock_system())};
        const struct planned_group *group = restore_plan_find(plan, restore.group->name.text);
        restore.late = group != NULL && group->late;
        progress_note("restoring replica %zu of %zu", i + 1, replicas->count);
        code = group == NULL ? CLI_OK : restore_group(source, &root, &restore, group, rows);
    }
    const struct restored_from mark = {epoch_of(plan->term), source->signatures[0].cluster_id};
    if (code == CLI_OK) {
        code = data_root_finish(&root, &source->settings, mark);
    }
    if (code == CLI_OK) {
        output_rows(source->cli, json_incref(rows), columns, OUTPUT_COUNT(columns));
    } else if (begun) {
        cli_fail(source->cli, code,
                 "the restore is incomplete, and this node will not start until one succeeds; "
                 "`raftmq backup verify` finds all faults of a backup");
    }
    if (code == CLI_OK && !source->cli->json) {
        cli_fail(source->cli, CLI_OK,
                 "retention is paused; once the cluster runs, resume it with `raftmq config set "
                 "retentionPaused=false`");
    }
    buf_close(&groups);
    data_root_close(&root);
    json_decref(rows);
    return code;
}

static enum cli_exit carry_out(struct backup_source *source, struct restore_plan *plan)
{
    struct replica_plan *replicas = mem_zalloc(sizeof *replicas);
    enum cli_exit code = CLI_OK;
    replica_plan_make(&source->settings, NULL, replicas);
    for (size_t i = 0; i < replicas->count && code == CLI_OK; i++) {
        if (replicas->replicas[i].problem[0] != '\0') {
            code = cli_fail(source->cli, CLI_FAILED, "%s", replicas->replicas[i].problem);
        }
    }
    if (code == CLI_OK && source->options->point != NULL) {
        code = live_group_check(source, plan, replicas);
    }
    for (size_t i = 0; i < plan->count && code == CLI_OK; i++) {
        if (plan->groups[i].late) {
            cli_fail(source->cli, CLI_OK,
                     "other nodes already run from this point, and this one will catch up with "
                     "them; to go back to it, stop all nodes and make a new plan");
            break;
        }
    }
    if (code == CLI_OK && source->options->point == NULL && plan->later_backup != 0) {
        cli_fail(source->cli, CLI_OK,
                 "the backup %s began later, and this plan lacks its messages; compare them with "
                 "`raftmq backup list`",
                 id_text(plan->later_backup).text);
    }
    if (code == CLI_OK && (source->options->point == NULL || source->cli->dry_run)) {
        print_plan(source, plan);
    } else if (code == CLI_OK) {
        code = restore_node(source, plan, replicas);
    }
    if (code == CLI_OK) {
        fflush(source->cli->out);
        cli_fail(source->cli, CLI_OK, "%s", FORK_NOTICE);
    }
    free(replicas);
    return code;
}

static enum cli_exit plan_and_carry_out(struct backup_source *source)
{
    SCOPED(restore_plan_close) struct restore_plan plan = {};
    enum cli_exit code = restore_plan_make(source, &plan);
    if (code != CLI_OK) {
        return code;
    }
    return carry_out(source, &plan);
}

enum cli_exit tool_restore_cluster(struct cli *cli, const struct archive_tool_options *options,
                                   char **arguments)
{
    struct backup_source *source;
    enum cli_exit code = source_begin(cli, options, &source);
    (void)arguments;
    return source_end(source, code == CLI_OK ? plan_and_carry_out(source) : code);
}
