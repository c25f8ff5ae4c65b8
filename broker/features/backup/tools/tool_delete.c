/* Implements `raftmq backup delete`, which first checks that no running cluster or later backup
 * needs the objects. */
#include "admin/format/progress.h"
#include "broker/features/backup/io/restore/restored_state.h"
#include "broker/features/backup/tools/source.h"
#include "broker/features/tiering/state/packs.h"
#include "common/base/clock.h"
#include "common/base/scoped.h"

/* A backup that was written within this many upload intervals counts as still in use. */
enum { ALIVE_INTERVALS = 3 };

static bool is_doomed(const struct backup_source *source, uint64_t lineage)
{
    bool found = false;
    for (size_t i = 0; i < source->count; i++) {
        found |= source->signatures[i].place.lineage == lineage;
    }
    return found;
}

static bool may_descend(const struct backup_source *source, const struct signature *other)
{
    bool found = false;
    for (size_t i = 0; i < source->count; i++) {
        found |= strcmp(source->signatures[i].place.group.text, other->place.group.text) == 0 &&
                 source->signatures[i].began_ms <= other->began_ms;
    }
    return found && other->parent != 0 && strcmp(other->place.group.text, METADATA_GROUP) != 0;
}

static size_t count_borrowed(const struct backup_source *source, const struct machine *machine)
{
    size_t count;
    size_t borrowed = 0;
    const struct held_pack *packs = machine_packs(machine, &count);
    for (size_t i = 0; i < count; i++) {
        borrowed += packs[i].live_runs > 0 && is_doomed(source, packs[i].pack.lineage);
    }
    return borrowed;
}

/* Rejects the deletion if the later backup `other` still needs history packs from the backups to
 * delete. A restored group reads packs from its earlier backups until it has copied them. */
static enum cli_exit check_descendant(struct backup_source *source, const struct signature *other)
{
    SCOPED(buf_close) struct buf path = {};
    SCOPED(archived_log_close) struct archived_log log = {};
    SCOPED(restored_state_close) struct restored_state state = {};
    struct restore_point point;
    buf_printf(&path, "%s/store", source->work);
    enum status status = archived_log_open(&log, source->archive, &source->call, other);
    if (status == STATUS_OK) {
        status = restore_point_find(&log, RESTORE_NEWEST, &point);
    }
    if (status == STATUS_OK) {
        status = restored_state_open(&state, &log, &point, buf_text(&path));
    }
    if (status == STATUS_OK && count_borrowed(source, state.machine) == 0) {
        return CLI_OK;
    }
    return cli_fail(source->cli, CLI_FAILED,
                    "the backup %s of %s %s%s; wait until its cluster has copied that, or delete "
                    "it first",
                    id_text(other->place.lineage).text, other->place.group.text,
                    status == STATUS_OK ? "needs history from there"
                                        : "may need history from there: ",
                    status == STATUS_OK ? "" : source->call.error);
}

/* Asks the running cluster whether it uses the backups to delete, because the archive alone cannot
 * tell an idle group from one that is gone. */
static enum cli_exit check_not_running(struct backup_source *source)
{
    json_t *running;
    enum cli_exit code = running_backups(source->cli, &running);
    if (code != CLI_OK) {
        cli_fail(source->cli, code,
                 "cannot tell whether a running cluster uses the backup; --offline does not ask");
    }
    for (size_t i = 0; i < json_array_size(running) && code == CLI_OK; i++) {
        const json_t *archive = json_array_get(running, i);
        uint64_t lineage;
        if (backup_number_parse(json_member_word(archive, "backup"), &lineage) &&
            is_doomed(source, lineage)) {
            code = cli_fail(source->cli, CLI_FAILED, "the running group %s uses the backup %s",
                            json_member_word(archive, "group"), id_text(lineage).text);
        }
    }
    json_decref(running);
    return code;
}

static bool cluster_has_group(const struct backup_source *source, size_t all, uint64_t cluster_id,
                              const char *group)
{
    bool found = false;
    for (size_t i = source->count; i < all; i++) {
        const struct signature *other = &source->signatures[i];
        found |= other->cluster_id == cluster_id && strcmp(other->place.group.text, group) == 0;
    }
    return found;
}

/* Rejects the deletion if one of the backups may really belong to the restored cluster of `heir`. A
 * host that was left out of the restore may have begun that backup under the old cluster id. */
static enum cli_exit check_misfiled(struct backup_source *source, size_t all,
                                    const struct signature *heir)
{
    for (size_t i = 0; is_doomed(source, heir->parent) && i < source->count; i++) {
        const struct signature *own = &source->signatures[i];
        if (is_doomed(source, own->parent) &&
            !cluster_has_group(source, all, heir->cluster_id, own->place.group.text)) {
            return cli_fail(source->cli, CLI_FAILED,
                            "the backup %s of %s may be that of the restored cluster %s; delete "
                            "the backups that you mean by their own ids",
                            id_text(own->place.lineage).text, own->place.group.text,
                            id_text(heir->cluster_id).text);
        }
    }
    return CLI_OK;
}

static enum cli_exit check_unused(struct backup_source *source, size_t all, const char *id)
{
    uint64_t newest_ms;
    enum cli_exit code = source_print(source, &newest_ms);
    if (code != CLI_OK) {
        return code;
    }
    uint64_t alive_ms = ALIVE_INTERVALS * source->settings.archive.interval_ms;
    if (clock_wall_ms(clock_system()) < newest_ms + alive_ms) {
        return cli_fail(source->cli, CLI_FAILED,
                        "%s is still being written; stop its cluster first", id);
    }
    code = source_make_work(source);
    for (size_t i = source->count; i < all && code == CLI_OK; i++) {
        const struct signature *other = &source->signatures[i];
        code = may_descend(source, other) ? check_descendant(source, other) : CLI_OK;
        if (code == CLI_OK) {
            code = check_misfiled(source, all, other);
        }
    }
    return code;
}

static enum cli_exit remove_named(struct backup_source *source, const char *id)
{
    size_t all = source->count;
    source_select(source, id);
    enum cli_exit code = source->options->offline ? CLI_OK : check_not_running(source);
    if (code != CLI_OK) {
        return code;
    }
    if (source->count == 0) {
        return cli_fail(source->cli, CLI_NOT_FOUND, "the archive has no cluster or backup %s", id);
    }
    code = check_unused(source, all, id);
    if (code != CLI_OK) {
        return code;
    }
    if (source->cli->dry_run || !source->options->yes) {
        return cli_fail(
            source->cli, source->cli->dry_run ? CLI_OK : CLI_FAILED,
            "nothing was deleted; --yes-lose-data does it. Make sure that its cluster is "
            "gone, and not merely idle");
    }
    for (size_t i = 0; i < source->count && code == CLI_OK; i++) {
        const struct backup_place *place = &source->signatures[i].place;
        ASSERT(source->options->yes && !source->cli->dry_run);
        progress_note("deleting backup %zu of %zu", i + 1, source->count);
        code = source_fail(source, place->group.text,
                           backup_remove_lineage(source->archive, &source->call, place));
    }
    return code;
}

enum cli_exit tool_delete(struct cli *cli, const struct archive_tool_options *options,
                          char **arguments)
{
    struct backup_source *source;
    enum cli_exit code = source_begin(cli, options, &source);
    return source_end(source, code == CLI_OK ? remove_named(source, arguments[0]) : code);
}
