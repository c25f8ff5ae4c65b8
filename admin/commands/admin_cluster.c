/* raftmq cluster: how all groups and replicas are. */
#include "admin/cluster/record_findings.h"
#include "admin/cluster/record_obstacles.h"
#include "admin/cluster/replica_status.h"
#include "admin/cluster/route_health.h"
#include "admin/cluster/tolerance.h"
#include "admin/format/output.h"
#include "common/base/utf8.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct status_options {
    const char *broker;
    const char *node;
    int64_t watch_s;
};

static const struct cli_flag status_flags[] = {
    {'b', "broker", CLI_TEXT, "BROKER", "only this broker group",
     offsetof(struct status_options, broker), 0, 0},
    {'N', "node", CLI_TEXT, "HOST:PORT", "the broker groups of this node, without a nameserver",
     offsetof(struct status_options, node), 0, 0},
    {'w', "watch", CLI_NUMBER, "SECONDS", "refresh at this interval",
     offsetof(struct status_options, watch_s), 1, 3600},
    {0},
};

static const struct column replica_columns[] = {
    {"GROUP", "group"}, {"ID", "memberId"},     {"ADDRESS", "address"}, {"ROLE", "role"},
    {"TERM", "term"},   {"LAST", "last"},       {"COMMIT", "commit"},   {"APPLIED", "applied"},
    {"LAG", "lag"},     {"CLIENTS", "clients"}, {"HEALTH", "health"},
};

static const struct column group_columns[] = {
    {"GROUP", "group"},     {"CLUSTER", "cluster"},    {"LEADER", "leader"},
    {"TERM", "term"},       {"MESSAGES", "messages"},  {"PENDING", "pending"},
    {"EXPIRED", "expired"}, {"LEVEL", "featureLevel"}, {"CAN-LOSE", "failuresTolerated"},
    {"HEALTH", "health"},
};

/* Counters of the leader, for the line of the group. */
static void add_counters(json_t *group)
{
    const char *leader = json_string_value(json_object_get(group, "leader"));
    size_t i;
    json_t *row;
    json_array_foreach(json_object_get(group, "replicas"), i, row)
    {
        const char *address = json_string_value(json_object_get(row, "address"));
        const json_t *counters = json_object_get(json_object_get(row, "status"), "counters");
        if (leader == NULL || counters == NULL || strcmp(leader, address) != 0) {
            continue;
        }
        static const char *const names[] = {"messages", "pending", "expired", "contradicted"};
        for (size_t n = 0; n < OUTPUT_COUNT(names); n++) {
            json_t *value = json_object_get(counters, names[n]);
            if (value != NULL) {
                json_object_set(group, names[n], value);
            }
        }
    }
}

/* Not a matter of health: the replica works, and scripts go by the exit status. */
static void print_space_warnings(struct cli *cli, const json_t *replica)
{
    const json_t *status = json_object_get(replica, "status");
    const char *group = json_string_value(json_object_get(replica, "group"));
    const char *role = json_string_value(json_object_get(status, "role"));
    json_int_t deleted = json_integer_value(json_object_get(status, "earlyDeletedMessages"));
    if (json_is_true(json_object_get(status, "diskOverRatio"))) {
        fprintf(cli->out,
                "warning: %s, member %lld: disk over ratio (diskSpaceCleanForciblyRatio)\n", group,
                json_integer_value(json_object_get(status, "memberId")));
    }
    json_int_t freeing_ms = json_integer_value(json_object_get(status, "freeingAgeMs"));
    if (freeing_ms > 0) {
        fprintf(
            cli->out,
            "warning: %s: retention is blocked; add disk space, or set fileReservedTimeMs=%lldms "
            "and reload, which deletes all messages older than %.1f hours\n",
            group, freeing_ms, (double)freeing_ms / (60 * 60 * 1000));
    }
    if (deleted > 0 && role != NULL && strcmp(role, "leader") == 0) {
        fprintf(cli->out, "warning: %s: %lld messages were deleted early because disks were full\n",
                group, deleted);
    }
    if (json_is_true(json_object_get(status, "retentionPaused")) && role != NULL &&
        strcmp(role, "leader") == 0) {
        fprintf(cli->out,
                "warning: %s: retention is paused; `raftmq config set retentionPaused=false` "
                "resumes it\n",
                group);
    }
    json_int_t archived = json_member_number(status, "historyArchiveBytes") -
                          json_member_number(status, "historyDeadBytes");
    if (archived > 0 && json_object_get(status, "archive") == NULL) {
        fprintf(cli->out,
                "warning: %s, member %lld: cannot read the group's history; set archiveUrl\n",
                group, json_integer_value(json_object_get(status, "memberId")));
    }
}

/* No matter of health either: the leader serves while some commits wait. */
static void print_claim_warnings(struct cli *cli, const json_t *replica)
{
    const json_t *status = json_object_get(replica, "status");
    const char *group = json_string_value(json_object_get(replica, "group"));
    const char *role = json_string_value(json_object_get(status, "role"));
    const char *why = json_string_value(json_object_get(status, "claimsWaitFor"));
    json_int_t halted = json_integer_value(json_object_get(status, "claimsHalted"));
    if (why != NULL && why[0] != '\0') {
        char *text = mem_copy_text(slice_text(why));
        utf8_mask_controls(text, strlen(text));
        fprintf(cli->out, "warning: %s: %lld transactions are not visible yet: %s\n", group,
                json_integer_value(json_object_get(status, "claims")), text);
        free(text);
    }
    json_int_t contradicted =
        json_member_number(json_object_get(status, "counters"), "contradicted");
    if (contradicted > 0 && role != NULL && strcmp(role, "leader") == 0) {
        fprintf(cli->out,
                "warning: %s: a later decision contradicts the outcome of %lld transactions; see "
                "raftmq txn list --state contradicted\n",
                group, contradicted);
    }
    if (halted > 0 && role != NULL && strcmp(role, "leader") == 0) {
        fprintf(cli->out,
                "warning: %s: %lld committed transactions wait for an operator, because their "
                "topic was deleted or a duplicate cannot be ruled out; see raftmq txn list --state "
                "expired\n",
                group, halted);
    }
}

static void print_clock_warnings(struct cli *cli, const json_t *replica)
{
    const json_t *status = json_object_get(replica, "status");
    const char *group = json_string_value(json_object_get(replica, "group"));
    const char *role = json_string_value(json_object_get(status, "role"));
    json_int_t member = json_integer_value(json_object_get(status, "memberId"));
    double offset_s = json_number_value(json_object_get(status, "clockOffsetMs")) / 1000;
    double lead_s = json_number_value(json_object_get(status, "logTimeAheadMs")) / 1000;
    if (json_is_true(json_object_get(status, "clockSkew"))) {
        fprintf(cli->out, "warning: %s, member %lld: the clock is %.0f s %s the group's time\n",
                group, member, offset_s < 0 ? -offset_s : offset_s,
                offset_s < 0 ? "behind" : "ahead of");
    }
    if (lead_s > 0 && role != NULL && strcmp(role, "leader") == 0) {
        fprintf(cli->out,
                "warning: %s: the log's time is %.0f s ahead of the clocks and runs at half "
                "speed\n",
                group, lead_s);
    }
}

static void print_name_warning(struct cli *cli, const json_t *replica)
{
    const json_t *status = json_object_get(replica, "status");
    const char *holder = json_string_value(json_object_get(status, "nameTakenBy"));
    if (holder != NULL) {
        fprintf(cli->out, "warning: %s, member %lld: not registered, because %s has this name\n",
                json_string_value(json_object_get(replica, "group")),
                json_integer_value(json_object_get(status, "memberId")), holder);
    }
}

static void print_cut_links(struct cli *cli, const json_t *replica)
{
    size_t i;
    const json_t *member;
    json_array_foreach(json_object_get(json_object_get(replica, "status"), "members"), i, member)
    {
        if (json_is_false(json_object_get(member, "connected")) &&
            strcmp(json_member_word(member, "membership"), "voter") == 0) {
            output_line(cli->out, "warning: %s, member %lld: no Raft link to %s",
                        json_member_word(replica, "group"), json_member_number(replica, "memberId"),
                        json_member_word(member, "raftAddr"));
        }
    }
}

static void print_tolerance_warning(struct cli *cli, const json_t *group)
{
    const json_t *replicas = json_object_get(group, "replicas");
    bool cut = row_health(group) == HEALTH_LINK_DOWN;
    for (size_t i = 0; cut && i < json_array_size(replicas); i++) {
        print_cut_links(cli, json_array_get(replicas, i));
    }
    if (json_member_number(group, "voters") == 2) {
        output_line(cli->out, "warning: %s: it has two voters, and stops if either fails",
                    json_member_word(group, "group"));
    }
}

static void print(struct cli *cli, json_t *groups)
{
    if (cli->json) {
        output_json(cli, groups);
        return;
    }
    json_t *replicas = json_array();
    size_t i;
    json_t *group;
    json_array_foreach(groups, i, group)
    {
        json_array_extend(replicas, json_object_get(group, "replicas"));
    }
    health_reword(groups, "health");
    health_reword(replicas, "health");
    output_table(cli->out, groups, group_columns, OUTPUT_COUNT(group_columns));
    fprintf(cli->out, "\n");
    output_table(cli->out, replicas, replica_columns, OUTPUT_COUNT(replica_columns));
    for (i = 0; i < json_array_size(replicas); i++) {
        print_space_warnings(cli, json_array_get(replicas, i));
        print_claim_warnings(cli, json_array_get(replicas, i));
        print_clock_warnings(cli, json_array_get(replicas, i));
        print_name_warning(cli, json_array_get(replicas, i));
    }
    for (i = 0; i < json_array_size(groups); i++) {
        print_tolerance_warning(cli, json_array_get(groups, i));
    }
    json_decref(replicas);
    json_decref(groups);
}

static void print_record(struct cli *cli, const json_t *findings)
{
    size_t i;
    const json_t *finding;
    json_array_foreach(findings, i, finding)
    {
        if (!cli->json && strcmp(json_member_word(finding, "check"), "record") != 0) {
            output_line(cli->out, "%s: %s: %s",
                        json_object_get(finding, "remedy") != NULL ? "warning" : "note",
                        json_member_word(finding, "subject"), json_member_word(finding, "detail"));
        }
    }
}

/* *groups is new, unless it fails. */
static enum cli_exit collect(struct cli *cli, const struct status_options *options, json_t **groups)
{
    if (options->node != NULL && options->broker != NULL) {
        return cli_fail(cli, CLI_USAGE, "--node and --broker exclude each other");
    }
    if (options->node != NULL) {
        const char *trouble;
        *groups = node_groups_status(cli, options->node, &trouble);
        return *groups != NULL ? CLI_OK
                               : cli_fail(cli, CLI_UNREACHABLE, "%s: %s", options->node, trouble);
    }
    struct brokers brokers;
    enum cli_exit code = brokers_find(cli, &brokers);
    code = code == CLI_OK ? broker_check(cli, &brokers, options->broker) : code;
    *groups = code == CLI_OK ? groups_status(cli, &brokers, options->broker) : NULL;
    groups_check_routes(cli, *groups);
    brokers_close(&brokers);
    return code;
}

static enum cli_exit show(struct cli *cli, const struct status_options *options, bool clear)
{
    json_t *groups = NULL;
    enum cli_exit code = collect(cli, options, &groups);
    if (code != CLI_OK) {
        return code;
    }
    if (groups_check_access(cli, groups, CLI_DEGRADED) != CLI_OK && !cli->json) {
        json_decref(groups);
        return CLI_DEGRADED;
    }
    json_t *findings = json_array();
    if (options->broker == NULL && options->node == NULL) {
        code = record_findings(cli, groups, findings) ? CLI_DEGRADED : code;
        code = record_obstacle_findings(groups, findings) ? CLI_DEGRADED : code;
    } else {
        record_intent_findings(cli, groups, findings);
    }
    size_t i;
    json_t *group;
    json_array_foreach(groups, i, group)
    {
        add_counters(group);
        code = json_is_true(json_object_get(group, "healthy")) ? code : CLI_DEGRADED;
    }
    if (clear && !cli->json) {
        fprintf(cli->out, "\033[H\033[2J");
    }
    print(cli, groups);
    print_record(cli, findings);
    json_decref(findings);
    fflush(cli->out);
    return code;
}

static enum cli_exit run_status(struct cli *cli, const void *opaque, char **arguments)
{
    (void)arguments;
    const struct status_options *options = opaque;
    enum cli_exit code = show(cli, options, options->watch_s > 0);
    while (options->watch_s > 0) { // Until interrupted.
        sleep((unsigned)options->watch_s);
        code = show(cli, options, true);
    }
    return code;
}

const struct cli_command cluster_commands[] = {
    {
        .noun = "cluster",
        .verb = "status",
        .arguments = "",
        .summary = "Show the health of every broker group and replica",
        .flags = status_flags,
        .options_size = sizeof(struct status_options),
        .run = run_status,
    },
    {.noun = NULL},
};
