/* raftmq cluster: how all groups and replicas are. */
#include "admin/cluster/health/route_health.h"
#include "admin/cluster/replica_status.h"
#include "admin/cluster/requests/roll_call.h"
#include "admin/findings/base/finding.h"
#include "admin/findings/base/survey.h"
#include "admin/findings/diagnosis.h"
#include "admin/findings/servers/of_floating.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"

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
    {},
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

static const struct column floating_columns[] = {
    {"GROUP", "group"}, {"FLOATING", "address"}, {"ID", "node"},
    {"HOLDER", "host"}, {"STATE", "state"},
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

/* Programs get each finding with the broker groups that it concerns, or else with all. */
static void attach_findings(json_t *group, const json_t *findings)
{
    json_t *own = json_array();
    size_t i;
    json_t *finding;
    json_array_foreach(findings, i, finding)
    {
        const json_t *names = json_object_get(json_object_get(finding, "evidence"), "groups");
        bool concerned = json_array_size(names) == 0 ||
                         strcmp(json_member_word(finding, "check"), "application") == 0;
        for (size_t n = 0; n < json_array_size(names); n++) {
            concerned |= json_equal(json_array_get(names, n), json_object_get(group, "group"));
        }
        if (concerned && json_object_get(finding, "code") != NULL) {
            json_array_append(own, finding);
        }
    }
    json_object_set_new(group, "findings", own);
}

static void print(struct cli *cli, json_t *groups)
{
    if (cli->json) {
        output_json(cli, groups);
        return;
    }
    json_t *replicas = json_array();
    json_t *holders = json_array();
    size_t i;
    json_t *group;
    json_array_foreach(groups, i, group)
    {
        json_array_extend(replicas, json_object_get(group, "replicas"));
        json_array_extend(holders, json_object_get(group, "floating"));
    }
    health_reword(groups, "health");
    health_reword(replicas, "health");
    output_table(cli->out, groups, group_columns, OUTPUT_COUNT(group_columns));
    fprintf(cli->out, "\n");
    output_table(cli->out, replicas, replica_columns, OUTPUT_COUNT(replica_columns));
    if (json_array_size(holders) > 0) {
        fprintf(cli->out, "\n");
        output_table(cli->out, holders, floating_columns, OUTPUT_COUNT(floating_columns));
    }
    json_decref(holders);
    json_decref(replicas);
    json_decref(groups);
}

/* *groups is new, unless it fails. */
static enum cli_exit collect(struct cli *cli, const struct status_options *options, json_t **groups)
{
    if (options->node != NULL && options->broker != NULL) {
        return cli_fail(cli, CLI_USAGE, "--node and --broker exclude each other");
    }
    if (options->node != NULL) {
        struct node_trouble trouble;
        *groups = node_groups_status(cli, options->node, &trouble);
        return *groups != NULL ? CLI_OK
                               : cli_fail(cli, CLI_UNREACHABLE, "%s: %s%s", options->node,
                                          trouble.health, trouble.cause);
    }
    struct brokers brokers;
    enum cli_exit code = brokers_find(cli, &brokers);
    code = code == CLI_OK ? broker_check(cli, &brokers, options->broker) : code;
    *groups = code == CLI_OK ? groups_status(cli, &brokers, options->broker) : NULL;
    groups_check_routes(cli, *groups);
    brokers_close(&brokers);
    return code;
}

static void explain_empty_nameservers(struct cli *cli)
{
    if (cli->err != NULL) {
        json_t *none = json_array();
        json_t *findings = diagnose(cli, none, DIAGNOSE_CLUSTER).findings;
        diagnosis_print(cli->err, findings);
        json_decref(findings);
        json_decref(none);
    }
}

/* Healthy replicas do not help the clients that a bound keeps out. */
static bool has_reached_bound(const json_t *findings)
{
    bool reached = false;
    for (size_t i = 0; i < json_array_size(findings); i++) {
        reached |= finding_has_code(json_array_get(findings, i), FINDING_BOUND_REACHED);
    }
    return reached;
}

static enum cli_exit show(struct cli *cli, const struct status_options *options, bool clear)
{
    json_t *groups = NULL;
    enum cli_exit code = collect(cli, options, &groups);
    bool whole = options->broker == NULL && options->node == NULL;
    if (code == CLI_NOT_FOUND && whole) {
        explain_empty_nameservers(cli);
    }
    if (code != CLI_OK) {
        return code;
    }
    if (groups_check_access(cli, groups, CLI_DEGRADED) != CLI_OK && !cli->json) {
        json_decref(groups);
        return CLI_DEGRADED;
    }
    struct diagnosis diagnosis = diagnose(cli, groups, whole ? DIAGNOSE_CLUSTER : DIAGNOSE_GROUPS);
    bool bounded = has_reached_bound(diagnosis.findings);
    code = diagnosis.record_degraded || bounded ? CLI_DEGRADED : code;
    survey_name_absent(groups);
    size_t i;
    json_t *group;
    json_array_foreach(groups, i, group)
    {
        add_counters(group);
        json_object_set_new(group, "floating", floating_holders(groups, group));
        attach_findings(group, diagnosis.findings);
        code = json_is_true(json_object_get(group, "healthy")) ? code : CLI_DEGRADED;
    }
    if (clear && !cli->json) {
        fprintf(cli->out, "\033[H\033[2J");
    }
    print(cli, groups);
    if (!cli->json) {
        diagnosis_print(cli->out, diagnosis.findings);
    }
    json_decref(diagnosis.findings);
    fflush(cli->out);
    return code;
}

static enum cli_exit show_afresh(struct cli *cli, const struct status_options *options, bool clear)
{
    if (cli->roll != NULL || options->broker != NULL || options->node != NULL) {
        return show(cli, options, clear);
    }
    cli->roll = roll_call_take(cli);
    enum cli_exit code = show(cli, options, clear);
    free(cli->roll);
    cli->roll = NULL;
    return code;
}

static enum cli_exit run_status(struct cli *cli, const void *opaque, char **arguments)
{
    (void)arguments;
    const struct status_options *options = opaque;
    enum cli_exit code = show_afresh(cli, options, options->watch_s > 0);
    while (options->watch_s > 0) { // Until interrupted.
        progress_end(cli);
        sleep((unsigned)options->watch_s);
        code = show_afresh(cli, options, true);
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
