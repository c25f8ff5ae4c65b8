/* Implements `raftmq backup verify`, which reads every object and builds each group's state. */
#include "admin/format/progress.h"
#include "broker/features/backup/io/restore/restored_state.h"
#include "broker/features/backup/tools/restore_plan.h"
#include "broker/features/tiering/requests/history_walk.h"
#include "broker/features/tiering/requests/readers/pack_names.h"
#include "broker/features/tiering/state/packs.h"
#include "common/base/clock.h"

#include <inttypes.h>
#include <stdlib.h>

enum { FAULTS_LISTED_MAX = 100 };

static const struct column columns[] = {
    {"BROKER", "group"},
    {"BACKUP", "backup"},
    {"OBJECTS", "objects"},
    {"FAULTS", "faultCount"},
    {"ENTRY", "index"},
    {"TIME", "pointTime"},
    {"STATE HASH", "stateHash"},
    {"BORROWED", "borrowedPacks"},
    {"COMPLETE THROUGH", "completeTime"},
};

struct verification {
    struct backup_source *source;
    struct archived_log log;
    /* The cluster's topology, which the trial restore of the metadata group fills in. */
    struct topology *topology;
    uint64_t opened_ms; /* The wall-clock time at which the backup was opened. */
    uint64_t objects;
    uint64_t fault_count;
    json_t *faults;
    json_t *row;
};

/* If `status` means a fault of the backup, this counts it and returns STATUS_OK. Any other status
 * is returned as it is. */
static enum status note(struct verification *verification, enum status status)
{
    struct backup_source *source = verification->source;
    if (status != STATUS_CORRUPT && status != STATUS_NOT_FOUND && status != STATUS_DENIED &&
        status != STATUS_STALE) {
        return status;
    }
    if (verification->fault_count++ < FAULTS_LISTED_MAX) {
        json_array_append_new(verification->faults, json_slice(slice_text(source->call.error)));
        if (!source->cli->json) {
            source_fail(source, verification->log.signature.place.group.text, status);
        }
    }
    return STATUS_OK;
}

/* Like note(), but ignores an object that is missing because it has expired. A running leader may
 * delete such objects during the verification. */
static enum status note_object(struct verification *verification, enum status status,
                               uint64_t index)
{
    const struct archived_log *log = &verification->log;
    struct inventory now = {};
    struct object_call call = {.canceled = log->call->canceled};
    bool expired = status == STATUS_NOT_FOUND &&
                   inventory_take(log->archive, &call, &log->signature.place, &now) == STATUS_OK &&
                   inventory_oldest(&now) != NULL && index < inventory_oldest(&now)->name.index;
    inventory_close(&now);
    return expired ? STATUS_OK : note(verification, status);
}

static enum status read_log(struct verification *verification)
{
    const struct archived_log *log = &verification->log;
    struct buf frames = {};
    enum status status = STATUS_OK;
    for (size_t i = 0; i < log->object_count; i++) {
        archived_log_expect(log, i);
    }
    for (size_t i = 0; i < log->object_count && status == STATUS_OK; i++) {
        status =
            note_object(verification, archived_log_load(log, i, &frames), log->objects[i].last);
        verification->objects++;
    }
    archive_expect_nothing(log->archive);
    buf_close(&frames);
    for (size_t i = 1; i < log->inventory.run_count && status == STATUS_OK; i++) {
        const struct log_run *run = &log->inventory.runs[i];
        status =
            note(verification,
                 object_fail(log->call, STATUS_NOT_FOUND,
                             "the log lacks entries %" PRIu64 " to %" PRIu64 ", after %s",
                             run[-1].last + 1, run->first - 1, time_text(run[-1].time_ms).text));
    }
    return status;
}

static enum status read_checkpoints(struct verification *verification)
{
    const struct archived_log *log = &verification->log;
    enum status status = STATUS_OK;
    for (size_t i = 0; i < log->inventory.checkpoint_count && status == STATUS_OK; i++) {
        const struct checkpoint_object *name = &log->inventory.checkpoints[i].name;
        // Skip parts without a checkpoint object, whose upload is in progress or was abandoned.
        if (name->parts != 0) {
            status = note_object(verification, checkpoint_read(log, name, NULL), name->index);
            verification->objects += name->parts + 1;
        }
    }
    return status;
}

static enum status find_point(struct verification *verification, struct restore_point *point)
{
    const struct archived_log *log = &verification->log;
    enum status status = source_reach(verification->source, log, point);
    if (status == STATUS_STALE) {
        return object_fail(log->call, status, "no checkpoint leads to that time");
    }
    if (status == STATUS_OK && point->shortfall != SHORTFALL_NONE) {
        return note(verification, STATUS_STALE);
    }
    return status;
}

/* Verifies the history packs that the state needs, and counts those that lie in another backup,
 * which must then not be deleted. */
static enum status read_history(struct verification *verification, const struct machine *machine)
{
    const struct archived_log *log = &verification->log;
    const struct backup_place *place = &log->signature.place;
    enum status status = STATUS_OK;
    json_int_t borrowed = 0;
    size_t count;
    const struct held_pack *packs = machine_packs(machine, &count);
    for (size_t i = 0; i < count; i++) {
        const struct pack *pack = &packs[i].pack;
        char name[PACK_NAME_SIZE];
        if (pack->lineage != 0 && packs[i].live_runs > 0) {
            pack_name(pack->lineage, place->group.text, pack->id, name);
            archive_expect_object(log->archive, name, pack->size, pack->size);
        }
    }
    for (size_t i = 0; i < count && status == STATUS_OK; i++) {
        const struct pack *pack = &packs[i].pack;
        if (pack->lineage != 0 && packs[i].live_runs > 0) {
            status = note(verification,
                          history_verify_pack(log->archive, log->call, place->group.text, pack));
            verification->objects++;
            borrowed += pack->lineage != place->lineage;
        }
    }
    archive_expect_nothing(log->archive);
    json_object_set_new(verification->row, "borrowedPacks", json_integer(borrowed));
    return status;
}

static bool is_metadata(const struct signature *signature)
{
    return strcmp(signature->place.group.text, METADATA_GROUP) == 0;
}

/* Warns if the backup ended long ago. That is no error, because the archive alone cannot tell a
 * cluster that has stopped from one whose uploads fail. */
static void warn_if_old(const struct verification *verification)
{
    const struct archived_log *log = &verification->log;
    struct backup_source *source = verification->source;
    uint64_t complete_ms = archived_log_complete_ms(log);
    if (source->time_ms == RESTORE_NEWEST && log->statement.time_ms != 0 && !source->cli->json &&
        complete_ms + backup_behind_ms(log->statement.period_ms) < verification->opened_ms) {
        cli_fail(source->cli, CLI_OK,
                 "%s: the backup ends at %s; if the group still runs, see `raftmq backup status`",
                 log->signature.place.group.text, time_text(complete_ms).text);
    }
}

static enum status restore_on_trial(struct verification *verification)
{
    struct restore_point point;
    struct restored_state state = {};
    struct buf path = {};
    buf_printf(&path, "%s/store", verification->source->work);
    enum status status = find_point(verification, &point);
    if (status == STATUS_OK) {
        status = restored_state_open(&state, &verification->log, &point, buf_text(&path));
    }
    if (status == STATUS_OK) {
        json_object_update_new(verification->row,
                               json_pack("{s:I, s:I, s:s}", "index", (json_int_t)point.index,
                                         "pointTime", (json_int_t)point.time_ms, "stateHash",
                                         id_text(machine_hash(state.machine)).text));
        json_object_set_new(verification->row, "completeTime",
                            json_integer((json_int_t)source_complete_ms(
                                verification->source, &verification->log, &point)));
        warn_if_old(verification);
        status = read_history(verification, state.machine);
    }
    if (status == STATUS_OK && is_metadata(&verification->log.signature)) {
        status = recorded_topology(state.machine, verification->log.call, verification->topology);
    }
    restored_state_close(&state);
    buf_close(&path);
    return note(verification, status);
}

static enum status read_backup(struct verification *verification, const struct signature *signature)
{
    struct backup_source *source = verification->source;
    enum status status =
        archived_log_open(&verification->log, source->archive, &source->call, signature);
    if (status != STATUS_OK) {
        return status;
    }
    // Restore on trial first, while the chosen checkpoint is still the newest and so cannot have
    // expired.
    status = restore_on_trial(verification);
    if (status != STATUS_OK) {
        return status;
    }
    status = read_checkpoints(verification);
    if (status != STATUS_OK) {
        return status;
    }
    return read_log(verification);
}

static enum cli_exit verify_group(struct backup_source *source, const struct signature *signature,
                                  struct topology *topology, json_t *rows, uint64_t *fault_count)
{
    struct verification verification = {.source = source,
                                        .topology = topology,
                                        .opened_ms = clock_wall_ms(clock_system()),
                                        .faults = json_array()};
    verification.row =
        json_pack("{s:o, s:s, s:o}", "group", json_slice(name_slice(&signature->place.group)),
                  "backup", id_text(signature->place.lineage).text, "faults", verification.faults);
    enum status status = read_backup(&verification, signature);
    json_object_update_new(verification.row,
                           json_pack("{s:I, s:I}", "objects", (json_int_t)verification.objects,
                                     "faultCount", (json_int_t)verification.fault_count));
    json_array_append_new(rows, verification.row);
    *fault_count += verification.fault_count;
    archived_log_close(&verification.log);
    return source_fail(source, signature->place.group.text, status);
}

/* Reports a fault and returns 1 if the group has no backup; otherwise returns 0. */
static uint64_t require_backup(struct backup_source *source, const struct name *group, json_t *rows)
{
    static const char fault[] = "the archive has no readable backup of it";
    for (size_t i = 0; i < source->count; i++) {
        if (strcmp(source->signatures[i].place.group.text, group->text) == 0) {
            return 0;
        }
    }
    if (!source->cli->json) {
        cli_fail(source->cli, CLI_OK, "%s: %s", group->text, fault);
    }
    json_array_append_new(rows, json_pack("{s:o, s:[s], s:i, s:i}", "group",
                                          json_slice(name_slice(group)), "faults", fault, "objects",
                                          0, "faultCount", 1));
    return 1;
}

/* Counts the groups that lack a backup. The cluster record tells which groups must have one.
 * Without a record the configuration does, unless the options ask for another cluster or time. */
static uint64_t require_backups(struct backup_source *source, const struct topology *topology,
                                json_t *rows)
{
    const struct settings *settings = &source->settings;
    uint64_t missing = 0;
    struct name metadata;
    if (source->signatures[0].cluster_id != 0 && name_set(&metadata, slice_text(METADATA_GROUP))) {
        missing += require_backup(source, &metadata, rows);
    }
    for (size_t i = 0; i < topology->group_count; i++) {
        const struct topology_group *group = &topology->groups[i];
        missing += group_needs_backup(group) ? require_backup(source, &group->name, rows) : 0;
    }
    bool own = source->options->from == NULL && source->options->to == NULL;
    for (size_t i = 0; own && topology->group_count == 0 && i < settings->listed_count; i++) {
        missing += require_backup(source, &settings->listed[i].name, rows);
    }
    return missing;
}

static enum cli_exit verify_groups(struct backup_source *source, json_t *rows,
                                   uint64_t *fault_count, uint64_t *missing)
{
    struct topology *topology = topology_copy(NULL);
    enum cli_exit code = CLI_OK;
    for (size_t i = 0; code == CLI_OK && i < source->count; i++) {
        if (is_metadata(&source->signatures[i])) {
            code = verify_group(source, &source->signatures[i], topology, rows, fault_count);
        }
    }
    for (size_t i = 0; code == CLI_OK && i < source->count; i++) {
        const struct signature *signature = &source->signatures[i];
        // Verify the backups of retired groups too, since their topics can still be restored.
        progress_note("verifying backup %zu of %zu", i + 1, source->count);
        if (!is_metadata(signature) && (signature->began_ms <= source->time_ms ||
                                        group_existed(source, topology, signature))) {
            code = verify_group(source, signature, NULL, rows, fault_count);
        }
    }
    *missing = code == CLI_OK ? require_backups(source, topology, rows) : 0;
    free(topology);
    return code;
}

static enum cli_exit verify_chosen(struct backup_source *source)
{
    struct cli *cli = source->cli;
    json_auto_t *rows = json_array();
    uint64_t fault_count = 0;
    uint64_t missing = 0;
    enum cli_exit code = source_choose(source);
    if (code != CLI_OK) {
        return code;
    }
    code = source_make_work(source);
    if (code != CLI_OK) {
        return code;
    }
    code = verify_groups(source, rows, &fault_count, &missing);
    if (code != CLI_OK) {
        return code;
    }
    output_sort(rows, columns, 1);
    output_rows(cli, json_incref(rows), columns, OUTPUT_COUNT(columns));
    fflush(cli->out);
    if (missing > 0) {
        return cli_fail(cli, CLI_FAILED,
                        "the backup is incomplete; check `raftmq backup status` and the key file");
    }
    if (fault_count > 0) {
        return cli_fail(cli, CLI_FAILED,
                        "the backup has faults; delete a corrupt log or checkpoint object, and the "
                        "group's leader uploads again what it still has");
    }
    return CLI_OK;
}

enum cli_exit tool_verify(struct cli *cli, const struct archive_tool_options *options,
                          char **arguments)
{
    struct backup_source *source;
    enum cli_exit code = source_begin(cli, options, &source);
    (void)arguments;
    return source_end(source, code == CLI_OK ? verify_chosen(source) : code);
}
