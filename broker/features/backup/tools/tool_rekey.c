/* Implements `raftmq backup rekey`, which encrypts a backup's objects again with the current key.
 * An idle group and a topic without expiry keep their objects forever, so waiting alone never frees
 * an old key.
 *
 * An object's plain bytes stay the same, so readers notice nothing. An object that the leader
 * deletes at the same moment comes back unreferenced, and that leader or the next one deletes it
 * again. */
#include "admin/format/progress.h"
#include "broker/features/backup/tools/source.h"
#include "common/archive/archive_keys.h"

static const struct column columns[] = {
    {"BROKER", "group"},    {"BACKUP", "backup"},         {"OBJECTS", "objects"},
    {"REKEYED", "rekeyed"}, {"UNREADABLE", "unreadable"},
};

struct rekeying {
    struct backup_source *source;
    const char *group;
    json_int_t objects;
    json_int_t rekeyed;
    json_int_t unreadable;
};

/* Checks that all running replicas encrypt with the same key as this command. A node with another
 * key would undo the work, or could not read the result. */
static enum cli_exit check_running(struct backup_source *source)
{
    json_t *running;
    struct archive_key_id own;
    bool has_key = archive_key_id(source->archive, 0, &own);
    ASSERT(has_key);
    enum cli_exit code = running_backups(source->cli, &running);
    if (code != CLI_OK) {
        cli_fail(source->cli, code,
                 "cannot tell which key a running cluster uses; --offline does not ask");
    }
    for (size_t i = 0; i < json_array_size(running) && code == CLI_OK; i++) {
        const json_t *archive = json_array_get(running, i);
        const char *first =
            json_string_value(json_array_get(json_object_get(archive, "keyIds"), 0));
        if (first == NULL || strcmp(first, own.text) != 0) {
            code = cli_fail(source->cli, CLI_FAILED,
                            "a running replica of %s encrypts with another key; give all nodes "
                            "this key file, and restart them first",
                            json_member_word(archive, "group"));
        }
    }
    json_decref(running);
    return code;
}

static enum status rekey_object(struct rekeying *rekeying, const char *key)
{
    struct backup_source *source = rekeying->source;
    struct buf bytes = {};
    bool current;
    enum status status = archive_has_first_key(source->archive, &source->call, key, &current);
    if (status == STATUS_OK && !current) {
        status = archive_get(source->archive, &source->call, key, ARCHIVE_OBJECT_MAX, &bytes);
        if (status == STATUS_OK && !source->cli->dry_run) {
            status = archive_put(source->archive, &source->call, key, buf_slice(&bytes));
        } else if (status == STATUS_CORRUPT || status == STATUS_DENIED) {
            source_fail(source, rekeying->group, status);
            rekeying->unreadable++;
            status = STATUS_NOT_FOUND;
        }
        rekeying->rekeyed += status == STATUS_OK;
    }
    rekeying->objects++;
    buf_close(&bytes);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static bool on_key(void *context, const char *key, uint64_t size)
{
    (void)size;
    buf_put(context, key, strlen(key) + 1);
    return true;
}

static enum status rekey_below(struct rekeying *rekeying, const char *prefix)
{
    struct backup_source *source = rekeying->source;
    struct buf keys = {};
    enum status status = archive_list(source->archive, &source->call, prefix, on_key, &keys);
    for (size_t at = 0; at < keys.size && status == STATUS_OK;) {
        const char *key = (const char *)keys.data + at;
        status = rekey_object(rekeying, key);
        at += strlen(key) + 1;
        progress_note("%s: %lld objects", rekeying->group, (long long)rekeying->objects);
    }
    buf_close(&keys);
    return status;
}

static enum cli_exit rekey_named(struct backup_source *source, const char *id)
{
    enum cli_exit code = source->options->offline ? CLI_OK : check_running(source);
    source_select(source, id);
    if (code == CLI_OK && source->count == 0) {
        return cli_fail(source->cli, CLI_NOT_FOUND, "the archive has no cluster or backup %s", id);
    }
    json_t *rows = json_array();
    bool complete = true;
    for (size_t i = 0; i < source->count && code == CLI_OK; i++) {
        const struct backup_place *place = &source->signatures[i].place;
        struct rekeying rekeying = {.source = source, .group = place->group.text};
        enum status status = rekey_below(&rekeying, backup_prefix(place, "").text);
        if (status == STATUS_OK) {
            status = rekey_below(&rekeying, signatures_prefix(place->lineage).text);
        }
        code = source_fail(source, rekeying.group, status);
        complete &= rekeying.unreadable == 0;
        json_array_append_new(rows, json_pack("{s:o, s:s, s:I, s:I, s:I}", "group",
                                              json_slice(name_slice(&place->group)), "backup",
                                              id_text(place->lineage).text, "objects",
                                              rekeying.objects, "rekeyed", rekeying.rekeyed,
                                              "unreadable", rekeying.unreadable));
    }
    if (code == CLI_OK) {
        output_rows(source->cli, json_incref(rows), columns, OUTPUT_COUNT(columns));
        fflush(source->cli->out);
    }
    json_decref(rows);
    return code == CLI_OK && !complete
               ? cli_fail(source->cli, CLI_FAILED, "some objects keep their key; drop no key yet")
               : code;
}

enum cli_exit tool_rekey(struct cli *cli, const struct archive_tool_options *options,
                         char **arguments)
{
    struct backup_source *source;
    enum cli_exit code = source_begin(cli, options, &source);
    return source_end(source, code == CLI_OK ? rekey_named(source, arguments[0]) : code);
}
