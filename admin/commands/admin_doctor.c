/* raftmq doctor: collects what findings.h judges. */
#include "admin/cluster/findings.h"
#include "admin/cluster/record_findings.h"
#include "admin/cluster/record_obstacles.h"
#include "admin/cluster/replica_status.h"
#include "admin/cluster/route_health.h"
#include "admin/findings/application.h"
#include "admin/findings/finding.h"
#include "admin/format/output.h"
#include "common/base/clock.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <stdlib.h>

struct doctor {
    struct cli *cli;
    json_t *findings;
    json_t *versions; /* By node. */
    json_t *settings; /* By node. */
};

static const struct column columns[] = {
    {"CHECK", "check"}, {"SUBJECT", "subject"}, {"STATUS", "status"}, {"DETAIL", "detail"}};

static const char *text_of(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text == NULL ? "" : text;
}

static bool ask(struct doctor *doctor, const char *address, int32_t code, struct cli_reply *reply)
{
    struct command request;
    command_init_request(&request, code, 1);
    if (code == REQUEST_GET_BROKER_CONFIG) { // Run-time values may differ between broker groups.
        command_add(&request, FIELD_SETTINGS, slice_text("node"));
    }
    return cli_call(doctor->cli, address, &request, reply) &&
           reply->command.code == RESPONSE_SUCCESS;
}

static void add_failure(struct doctor *doctor, const char *check, const char *subject,
                        const char *remedy, const struct cli_reply *reply)
{
    struct slice cause =
        reply->response != NULL ? reply->command.remark : slice_text(reply->error.remark);
    findings_add(doctor->findings, check, subject, remedy, "%.*s", SLICE_ARGS(cause));
}

static void check_nameserver(struct doctor *doctor, const char *address, size_t group_count)
{
    struct cli_reply reply = {0};
    struct brokers known = {0};
    if (ask(doctor, address, REQUEST_GET_BROKER_CLUSTER_INFO, &reply) &&
        cluster_info_decode(reply.command.body, &known.body, &known.info) == STATUS_OK) {
        size_t count = known.info.broker_count;
        findings_add(doctor->findings, "nameserver", address,
                     count == 0 || count < group_count
                         ? "Start the brokers, with this nameserver in their namesrvAddr."
                         : NULL,
                     "%zu broker groups registered", count);
    } else {
        add_failure(doctor, "nameserver", address,
                    "Start the nameserver, or correct its address and the firewall.", &reply);
    }
    brokers_close(&known);
    cli_reply_close(&reply);
}

/* By the value in effect, which may have been set at run time. */
static bool deletes_when_full(struct doctor *doctor, const char *address)
{
    struct command request;
    struct cli_reply reply = {0};
    command_init_request(&request, REQUEST_GET_BROKER_CONFIG, 1);
    json_t *settings = cli_call(doctor->cli, address, &request, &reply)
                           ? findings_shared_settings(reply.command.body)
                           : NULL;
    bool deletes = strcmp(text_of(settings, "cleanFileForciblyEnable"), "false") != 0;
    json_decref(settings);
    cli_reply_close(&reply);
    return deletes;
}

static void check_node(struct doctor *doctor, const char *node, const char *address)
{
    struct cli_reply reply = {0};
    if (ask(doctor, address, REQUEST_GET_BROKER_CONFIG, &reply)) {
        json_object_set_new(doctor->settings, node, findings_shared_settings(reply.command.body));
    } else {
        add_failure(doctor, "settings", node, "Check the node's log and run the command again.",
                    &reply);
    }
    bool deletes = deletes_when_full(doctor, address);
    int64_t sent_ms = (int64_t)clock_wall_ms(clock_system());
    json_t *host = ask(doctor, address, REQUEST_RAFTMQ_DIAGNOSE, &reply)
                       ? json_parse(reply.command.body)
                       : NULL;
    if (host != NULL) {
        json_object_set_new(host, "deletesWhenFull", json_boolean(deletes));
        findings_add_host(doctor->findings, node, host, sent_ms,
                          (int64_t)clock_wall_ms(clock_system()));
    } else {
        add_failure(doctor, "host", node,
                    "Upgrade the node if it does not support the request; check its disk if the "
                    "request timed out.",
                    &reply);
    }
    json_decref(host);
    cli_reply_close(&reply);
}

/* Raft ports are usually closed to operators, so each replica reports on its own links. */
static void check_links(struct doctor *doctor, const char *node, const json_t *status)
{
    size_t i;
    const json_t *member;
    json_array_foreach(json_object_get(status, "members"), i, member)
    {
        if (json_is_false(json_object_get(member, "connected")) &&
            strcmp(text_of(member, "membership"), "none") != 0) {
            findings_add(doctor->findings, "raft link", text_of(member, "raftAddr"),
                         "Start that node, or check its name, raftListenAddress and the firewall "
                         "between the nodes.",
                         "not reachable from %s", node);
        }
    }
}

static void check_replica(struct doctor *doctor, const json_t *row)
{
    char node[32];
    const char *address = text_of(row, "address");
    const json_t *status = json_object_get(row, "status");
    if (status == NULL || strcmp(text_of(status, "group"), text_of(row, "group")) != 0) {
        findings_add(doctor->findings, "address", address,
                     "Start the node, or advertise an address that clients can reach (nodes, "
                     "externalAddress) and open its port.",
                     "%s is not reachable there", text_of(row, "group"));
        return;
    }
    snprintf(node, sizeof node, "node %lld", json_integer_value(json_object_get(row, "memberId")));
    check_links(doctor, node, status);
    if (json_object_get(doctor->versions, node) == NULL) {
        json_t *version =
            json_sprintf("%s (feature level %lld)", text_of(row, "version"),
                         json_integer_value(json_object_get(row, "featureLevelSupported")));
        json_object_set_new(doctor->versions, node, json_pack("{s:o}", "raftmq-broker", version));
        check_node(doctor, node, address);
    }
}

/* The address that clients send to, which is a load balancer's if stableAddress is set. Every
 * broker group has a topic with its own name. */
static void check_route(struct doctor *doctor, const char *group)
{
    struct cli quiet = *doctor->cli;
    struct cli_reply reply = {0};
    struct route route;
    struct host host;
    char address[HOST_TEXT_SIZE];
    quiet.err = NULL;
    const struct broker_data *broker = route_find(&quiet, group, &route) == CLI_OK
                                           ? route_broker(&route, slice_text(group))
                                           : NULL;
    if (broker != NULL && broker_host(broker, &host)) {
        bool reachable = ask(doctor, host_text(host, address), REQUEST_RAFTMQ_STATUS, &reply);
        findings_add(doctor->findings, "route", group,
                     reachable ? NULL
                               : "Check the node or load balancer at that address (nodes, "
                                 "stableAddress, externalAddress).",
                     "%s is %sreachable", address, reachable ? "" : "not ");
    }
    route_close(&route);
    cli_reply_close(&reply);
}

static void check_group(struct doctor *doctor, const json_t *group)
{
    size_t i;
    const json_t *row;
    const json_t *replicas = json_object_get(group, "replicas");
    findings_add(doctor->findings, "health", text_of(group, "group"),
                 findings_health_remedy(row_health(group)), "%s; replicas: %zu; can lose: %lld",
                 health_text(text_of(group, "health")), json_array_size(replicas),
                 json_member_number(group, "failuresTolerated"));
    check_route(doctor, text_of(group, "group"));
    json_array_foreach(replicas, i, row)
    {
        check_replica(doctor, row);
    }
}

/* Print the findings and each distinct remedy; true if there is a problem. */
static bool report(struct cli *cli, json_t *findings)
{
    size_t i;
    const json_t *finding;
    json_t *remedies = json_object();
    output_sort(findings, columns, 2);
    output_rows(cli, json_incref(findings), columns, OUTPUT_COUNT(columns));
    json_array_foreach(findings, i, finding)
    {
        const char *remedy = text_of(finding, "remedy");
        if (remedy[0] == '\0' || json_object_get(remedies, remedy) != NULL) {
            continue;
        }
        if (!cli->json) {
            fprintf(cli->out, "\n%s: %s\n", text_of(finding, "check"), remedy);
        }
        json_object_set_new(remedies, remedy, json_true());
    }
    bool problem = json_object_size(remedies) > 0;
    json_decref(remedies);
    return problem;
}

/* Checks and prints; true if there is a problem. */
static bool examine(struct doctor *doctor, json_t *groups)
{
    struct cli *cli = doctor->cli;
    const char *address;
    for (size_t i = 0; (address = raftmq_client_nameserver(cli->client, i)) != NULL; i++) {
        check_nameserver(doctor, address, json_array_size(groups));
    }
    record_findings(cli, groups, doctor->findings);
    for (size_t i = 0; i < json_array_size(groups); i++) {
        check_group(doctor, json_array_get(groups, i));
    }
    record_obstacle_findings(groups, doctor->findings);
    findings_compare(doctor->findings, "version", doctor->versions, "Finish the rolling upgrade.");
    findings_compare(doctor->findings, "settings", doctor->settings,
                     "Use the same value on all nodes, or behavior changes when the leader does.");
    bool problem = false;
    for (size_t i = 0; i < json_array_size(doctor->findings); i++) {
        problem |= json_object_get(json_array_get(doctor->findings, i), "remedy") != NULL;
    }
    application_findings(cli, groups, doctor->findings);
    findings_conclude(doctor->findings);
    return report(cli, doctor->findings) && problem;
}

static enum cli_exit run_doctor(struct cli *cli, const void *options, char **arguments)
{
    (void)options;
    (void)arguments;
    struct doctor doctor = {cli, json_array(), json_object(), json_object()};
    struct brokers brokers;
    enum cli_exit code = brokers_find(cli, &brokers);
    json_t *groups = code == CLI_OK ? groups_status(cli, &brokers, NULL) : json_array();
    groups_check_routes(cli, groups);
    if (groups_check_access(cli, groups, CLI_DEGRADED) != CLI_OK) {
        if (cli->json) {
            findings_add(doctor.findings, "access", "cluster",
                         "Give credentials of a user with Get on the cluster.", "access denied");
            report(cli, doctor.findings);
        }
        code = CLI_DEGRADED;
    } else {
        code = examine(&doctor, groups) && code == CLI_OK ? CLI_DEGRADED : code;
    }
    json_decref(groups);
    json_decref(doctor.findings);
    json_decref(doctor.versions);
    json_decref(doctor.settings);
    brokers_close(&brokers);
    return code;
}

const struct cli_command doctor_commands[] = {
    {
        .noun = "doctor",
        .verb = "",
        .arguments = "",
        .summary = "Check a deployment and suggest a remedy for each problem",
        .notes = "Checks advertised addresses, Raft links, settings, versions, clock skew, fsync "
                 "latency, disk\n"
                 "space, file descriptors and the cluster record. Run it where your clients run.\n"
                 "Exit status 5 means a problem.\n",
        .run = run_doctor,
    },
    {.noun = NULL},
};
