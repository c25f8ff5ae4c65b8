/* raftmq backup status: what each group's leader knows of its backup. */
#include "admin/cluster/record.h"
#include "admin/cluster/replica_status.h"
#include "admin/commands/admin_backup.h"
#include "admin/format/output.h"

#include <string.h>

static const struct column columns[] = {
    {"BROKER", "group"},       {"BACKUP", "backup"}, {"OLDEST", "oldestTime"}, {"LAG", "lag"},
    {"LAG BYTES", "lagBytes"}, {"BYTES", "bytes"},   {"LAST GAP", "gapTime"},  {"HEALTH", "health"},
};

static const json_t *leader_status(const json_t *group)
{
    size_t i;
    const json_t *replica;
    json_array_foreach(json_object_get(group, "replicas"), i, replica)
    {
        if (json_equal(json_object_get(replica, "address"), json_object_get(group, "leader"))) {
            return json_object_get(replica, "status");
        }
    }
    return NULL;
}

static const char *health_of(const json_t *status)
{
    const json_t *archive = json_object_get(status, "archive");
    if (status == NULL || archive == NULL) {
        return status == NULL ? health_word(HEALTH_NO_LEADER) : "no archive";
    }
    if (json_member_number(status, "featureLevel") < 3) {
        return "needs feature level 3";
    }
    const char *health = archive_health(status);
    return health_parse(health) != HEALTH_OK || json_is_true(json_object_get(archive, "restorable"))
               ? health
               : "no checkpoint yet";
}

static bool lacks_first_key(const json_t *archive, const json_t *other)
{
    const json_t *ids = json_object_get(archive, "keyIds");
    const json_t *first = json_array_get(json_object_get(other, "keyIds"), 0);
    bool found = first == NULL;
    for (size_t i = 0; i < json_array_size(ids); i++) {
        found |= json_equal(json_array_get(ids, i), first);
    }
    return !found;
}

/* Any replica may lead next, and must then continue the backup and read what the others wrote. */
static void check_replicas(const json_t *group, json_t *row)
{
    const json_t *replicas = json_object_get(group, "replicas");
    for (size_t i = 0; i < json_array_size(replicas); i++) {
        const json_t *status = json_object_get(json_array_get(replicas, i), "status");
        const json_t *archive = json_object_get(status, "archive");
        // A replica that is down, or has not opened its data, says nothing about its archive.
        bool open = json_object_get(status, "featureLevel") != NULL;
        for (size_t k = 0; open && k < json_array_size(replicas); k++) {
            const json_t *other = json_object_get(json_array_get(replicas, k), "status");
            if (lacks_first_key(archive, json_object_get(other, "archive"))) {
                json_object_set_new(row, "health", json_string("nodes differ"));
                json_object_set_new(
                    row, "error",
                    json_sprintf("node %lld lacks the %s node %lld",
                                 json_member_number(status, "memberId"),
                                 archive == NULL ? "archiveUrl of" : "first archive key of",
                                 json_member_number(other, "memberId")));
                return;
            }
        }
    }
}

static json_t *row_of(const json_t *group)
{
    const json_t *status = leader_status(group);
    json_t *archive = json_object_get(status, "archive");
    json_t *row = json_pack("{s:O, s:s}", "group", json_object_get(group, "group"), "health",
                            health_of(status));
    json_object_update(row, archive);
    if (row_health(row) == HEALTH_OK) {
        check_replicas(group, row);
    }
    return row;
}

/* A cluster without a record has no metadata group, so not finding one is no failure. */
static void add_metadata(struct cli *cli, const char *via, json_t *groups)
{
    struct named_group found;
    struct cli quiet = *cli;
    quiet.err = NULL;
    enum cli_exit code = named_group_find(&quiet, METADATA_GROUP, via, &found);
    if (code == CLI_OK) {
        json_array_append_new(groups, group_status(cli, found.group));
    } else if (code != CLI_NOT_FOUND) {
        cli_fail(cli, CLI_OK, "cannot find " METADATA_GROUP "; name a broker group with --via");
    }
    named_group_close(&found);
}

/* *groups: group_status() of all, with the metadata group; NULL after a failure. */
static enum cli_exit ask_groups(struct cli *cli, const char *via, json_t **groups)
{
    struct brokers brokers = {0};
    enum cli_exit code = brokers_find(cli, &brokers);
    *groups = code == CLI_OK ? groups_status(cli, &brokers, NULL) : NULL;
    code = code == CLI_OK ? groups_check_access(cli, *groups, CLI_FAILED) : code;
    brokers_close(&brokers);
    if (code == CLI_OK) {
        add_metadata(cli, via, *groups);
    } else {
        json_decref(*groups);
        *groups = NULL;
    }
    return code;
}

enum cli_exit running_backups(struct cli *cli, json_t **backups)
{
    json_t *groups;
    enum cli_exit code = ask_groups(cli, NULL, &groups);
    *backups = json_array();
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const json_t *replicas = json_object_get(group, "replicas");
        bool responded = false;
        for (size_t k = 0; k < json_array_size(replicas); k++) {
            const json_t *status = json_object_get(json_array_get(replicas, k), "status");
            json_t *archive = json_object_get(status, "archive");
            responded |= status != NULL;
            if (archive != NULL) {
                json_object_set(archive, "group", json_object_get(group, "group"));
                json_array_append(*backups, archive);
            }
        }
        if (!responded && code == CLI_OK) {
            code = cli_fail(cli, CLI_UNREACHABLE, "%s: no replica responds",
                            json_member_word(group, "group"));
        }
    }
    json_decref(groups);
    return code;
}

enum cli_exit run_backup_status(struct cli *cli, const void *options, char **arguments)
{
    json_t *groups;
    enum cli_exit code =
        ask_groups(cli, ((const struct backup_status_options *)options)->via, &groups);
    (void)arguments;
    if (code != CLI_OK) {
        return code;
    }
    json_t *rows = json_array();
    size_t i;
    json_t *item;
    json_array_foreach(groups, i, item)
    {
        json_t *row = row_of(item);
        if (!cli->json && json_object_get(row, "lagMs") != NULL) {
            json_object_set_new(row, "lag", json_duration(json_member_number(row, "lagMs")));
        }
        code = row_health(row) == HEALTH_OK ? code : CLI_DEGRADED;
        json_array_append_new(rows, row);
    }
    output_rows(cli, json_incref(rows), columns, OUTPUT_COUNT(columns));
    fflush(cli->out);
    json_array_foreach(rows, i, item)
    {
        if (!cli->json && json_object_get(item, "error") != NULL) {
            cli_fail(cli, CLI_OK, "%s: %s", json_member_word(item, "group"),
                     json_member_word(item, "error"));
        }
    }
    json_decref(rows);
    json_decref(groups);
    return code;
}
