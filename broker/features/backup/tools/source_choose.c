/* Chooses the backups that a command reads. An archive may hold several clusters, and several
 * backups of one group, so the list is narrowed by --from, by the configuration and by the time. */
#include "broker/features/backup/tools/source.h"
#include "common/base/settings/config_syntax.h"

#include <stdlib.h>

typedef bool keep_cb(const struct backup_source *source, const struct signature *signature);

/* Keeps only the backups for which keep() returns true. None is removed until all are judged, so
 * every call sees the whole list. */
static void keep_if(struct backup_source *source, keep_cb *keep)
{
    bool *kept = mem_zalloc(source->count + 1);
    size_t count = 0;
    for (size_t i = 0; i < source->count; i++) {
        kept[i] = keep(source, &source->signatures[i]);
    }
    for (size_t i = 0; i < source->count; i++) {
        if (kept[i]) {
            source->signatures[count++] = source->signatures[i];
        }
    }
    source->count = count;
    free(kept);
}

static bool is_named(const struct backup_source *source, uint64_t id)
{
    return id != 0 && list_has(source->options->from, id_text(id).text);
}

static bool same_cluster(const struct signature *a, const struct signature *b)
{
    return a->cluster_id == b->cluster_id && strcmp(a->cluster.text, b->cluster.text) == 0;
}

static bool same_group(const struct signature *a, const struct signature *b)
{
    return strcmp(a->place.group.text, b->place.group.text) == 0;
}

/* Returns whether --from selects this backup. Naming one backup selects its whole cluster, except
 * for the other backups of the same group. */
static bool fits_from(const struct backup_source *source, const struct signature *signature)
{
    bool fits = is_named(source, signature->cluster_id);
    for (size_t i = 0; i < source->count; i++) {
        const struct signature *other = &source->signatures[i];
        if (is_named(source, other->place.lineage) && same_cluster(other, signature)) {
            if (same_group(other, signature)) {
                return is_named(source, signature->place.lineage);
            }
            fits = true;
        }
    }
    return fits;
}

static bool has_configured_name(const struct backup_source *source,
                                const struct signature *signature)
{
    return strcmp(signature->cluster.text, source->settings.cluster.text) == 0;
}

static bool is_configured(const struct backup_source *source, const struct signature *signature)
{
    bool found = false;
    for (size_t i = 0; i < source->settings.listed_count; i++) {
        found |= strcmp(source->settings.listed[i].name.text, signature->place.group.text) == 0;
    }
    return found;
}

/* Returns whether the backup's cluster has a configured group, or no backup's cluster has one. This
 * separates groups that are configured apart, which share a cluster name but not a cluster id. */
static bool shares_a_group(const struct backup_source *source, const struct signature *signature)
{
    bool any = false;
    for (size_t i = 0; i < source->count; i++) {
        const struct signature *other = &source->signatures[i];
        if (is_configured(source, other) && same_cluster(other, signature)) {
            return true;
        }
        any |= is_configured(source, other);
    }
    return !any;
}

/* Returns whether the backup had begun at the requested time. A group's first backup is always
 * kept, so that the error for too early a time can say how far it reaches back. */
static bool had_begun(const struct backup_source *source, const struct signature *signature)
{
    bool successor = false;
    for (size_t i = 0; i < source->count; i++) {
        const struct signature *other = &source->signatures[i];
        successor |= same_group(other, signature) && other->began_ms < signature->began_ms &&
                     (other->place.lineage == signature->parent || same_cluster(other, signature));
    }
    return signature->began_ms <= source->time_ms || !successor;
}

static enum cli_exit check_from(struct backup_source *source)
{
    struct slice id;
    for (struct slice rest = slice_text(source->options->from);
         config_next_item(&rest, ',', &id);) {
        bool found = false;
        for (size_t i = 0; i < source->count; i++) {
            const struct signature *signature = &source->signatures[i];
            found |= slice_equals_text(id, id_text(signature->place.lineage).text) ||
                     slice_equals_text(id, id_text(signature->cluster_id).text);
        }
        if (!found) {
            return cli_fail(source->cli, CLI_NOT_FOUND,
                            "--from: the archive has no cluster or backup %.*s; see `raftmq backup "
                            "list`",
                            SLICE_ARGS(id));
        }
    }
    return CLI_OK;
}

bool source_wants(const struct backup_source *source, const char *group)
{
    const struct archive_tool_options *options = source->options;
    bool topic = options->as != NULL;
    return !list_has(options->skip, group) && !(topic && strcmp(group, METADATA_GROUP) == 0) &&
           (options->broker == NULL || strcmp(group, options->broker) == 0);
}

static enum cli_exit check_unique(struct backup_source *source)
{
    const struct signature *first = &source->signatures[0];
    for (size_t i = 1; i < source->count; i++) {
        const struct signature *signature = &source->signatures[i];
        if (!same_cluster(first, signature)) {
            return cli_fail(source->cli, CLI_FAILED,
                            "the archive has several such clusters, among them %s and %s; compare "
                            "them with `raftmq backup list`, and choose one with --from",
                            id_text(first->cluster_id).text, id_text(signature->cluster_id).text);
        }
    }
    for (size_t i = 1; i < source->count; i++) {
        const struct signature *signature = &source->signatures[i];
        if (same_group(signature, signature - 1) &&
            source_wants(source, signature->place.group.text)) {
            return cli_fail(source->cli, CLI_FAILED,
                            "%s has several backups, among them %s and %s; compare them with "
                            "`raftmq backup list`, and choose one with --from",
                            signature->place.group.text, id_text(signature[-1].place.lineage).text,
                            id_text(signature->place.lineage).text);
        }
    }
    return CLI_OK;
}

void source_select(struct backup_source *source, const char *id)
{
    size_t count = 0;
    for (size_t i = 0; i < source->count; i++) {
        struct signature signature = source->signatures[i];
        if (strcmp(id, id_text(signature.place.lineage).text) == 0 ||
            (signature.cluster_id != 0 && strcmp(id, id_text(signature.cluster_id).text) == 0)) {
            source->signatures[i] = source->signatures[count];
            source->signatures[count++] = signature;
        }
    }
    source->count = count;
}

static int compare_groups(const void *a, const void *b)
{
    return strcmp(((const struct signature *)a)->place.group.text,
                  ((const struct signature *)b)->place.group.text);
}

/* Assigns a backup to the restored cluster if it is filed under the old one, which a host that was
 * left out of the restore can cause. The operator asks for this by giving --from both the backup
 * and the restored cluster, which lacks that group. */
static void refile(const struct backup_source *source, struct signature *stray)
{
    uint64_t heir_id = 0;
    for (size_t i = 0; i < source->count; i++) {
        const struct signature *other = &source->signatures[i];
        if (!is_named(source, other->cluster_id)) {
            continue;
        }
        if (same_group(other, stray)) {
            return;
        }
        for (size_t k = 0; k < source->count; k++) {
            const struct signature *parent = &source->signatures[k];
            if (parent->place.lineage == other->parent && same_cluster(parent, stray)) {
                heir_id = other->cluster_id;
            }
        }
    }
    if (heir_id != 0 && stray->parent != 0) {
        stray->cluster_id = heir_id;
    }
}

enum cli_exit source_choose(struct backup_source *source)
{
    if (source->options->from != NULL) {
        enum cli_exit code = check_from(source);
        if (code != CLI_OK) {
            return code;
        }
        for (size_t i = 0; i < source->count; i++) {
            if (is_named(source, source->signatures[i].place.lineage)) {
                refile(source, &source->signatures[i]);
            }
        }
        keep_if(source, fits_from);
    } else {
        keep_if(source, has_configured_name);
        keep_if(source, shares_a_group);
    }
    keep_if(source, had_begun);
    if (source->count == 0) {
        return cli_fail(source->cli, CLI_NOT_FOUND,
                        "the archive has no backup of the cluster %s; see `raftmq backup list`",
                        source->settings.cluster.text);
    }
    qsort(source->signatures, source->count, sizeof *source->signatures, compare_groups);
    enum cli_exit code = check_unique(source);
    if (code == CLI_OK) {
        source_await_statements(source);
    }
    return code;
}
