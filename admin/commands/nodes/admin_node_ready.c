/* raftmq node ready: a readiness probe that depends on neither the nameservers nor the health of
 * other followers. */
#include "admin/cluster/replica_status.h"
#include "admin/format/output.h"

static const struct column columns[] = {{"ADDRESS", "address"}, {"HEALTH", "health"}};

static enum cli_exit probe(struct cli *cli, const char *address, json_t *rows)
{
    struct broker_address only = {.address = slice_text(address)};
    const struct broker_data data = {
        .cluster = slice_text(""), .name = slice_text(""), .address_count = 1, .addresses = &only};
    json_t *group = group_status(cli, &data);
    const json_t *replica = json_array_get(json_object_get(group, "replicas"), 0);
    const char *health = json_string_value(json_object_get(replica, "health"));
    enum cli_exit code = CLI_UNREACHABLE;
    if (json_object_get(group, "leader") != NULL) {
        code = health_serves(row_health(replica)) && !replica_lags(replica) ? CLI_OK : CLI_DEGRADED;
    } else if (json_object_get(replica, "status") != NULL) {
        health = health_word(HEALTH_NO_LEADER);
    }
    if (status_is_denied(replica)) {
        cli_denied(cli, code, NULL);
    }
    // A full disk rejects sends but still serves consumers, so the node stays in service.
    code = health_parse(health) == HEALTH_DISK_FULL ? CLI_OK : code;
    json_array_append_new(rows, json_pack("{s:s, s:s}", "address", address, "health", health));
    json_decref(group);
    return code;
}

static enum cli_exit run_ready(struct cli *cli, const void *options, char **arguments)
{
    (void)options;
    for (char **address = arguments; *address != NULL; address++) {
        struct host host;
        if (host_parse(slice_text(*address), &host) != STATUS_OK) {
            return cli_fail(cli, CLI_USAGE,
                            "expected HOST:PORT, not \"%s\"; `raftmq cluster status` shows each "
                            "replica's address",
                            *address);
        }
    }
    enum cli_exit code = CLI_OK;
    json_t *rows = json_array();
    for (char **address = arguments; *address != NULL; address++) {
        enum cli_exit result = probe(cli, *address, rows);
        code = code == CLI_OK ? result : code;
    }
    if (!cli->json) {
        health_reword(rows, "health");
    }
    output_rows(cli, rows, columns, OUTPUT_COUNT(columns));
    return code;
}

const struct cli_command node_ready_commands[] = {
    {
        .noun = "node",
        .verb = "ready",
        .arguments = "HOST:PORT...",
        .summary = "Check that the replicas at these client ports have caught up with a leader",
        .notes = "For readiness probes. It needs no nameserver and succeeds while another node is "
                 "down.\n",
        .arguments_min = 1,
        .arguments_max = GROUPS_PER_NODE_MAX,
        .run = run_ready,
    },
    {.noun = NULL},
};
