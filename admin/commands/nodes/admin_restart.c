/* raftmq cluster restart: a rolling restart. It drains each node in turn, runs the operator's
 * restart command, and waits until the cluster is healthy. */
#include "admin/cluster/nodes/node_names.h"
#include "admin/cluster/replica_status.h"
#include "admin/findings/base/survey.h"
#include "admin/findings/servers/of_record.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "common/base/clock.h"
#include "common/base/decimal.h"
#include "common/base/scoped.h"
#include "common/base/settings/config_syntax.h"
#include "common/remoting/codes.h"
#include "common/remoting/security/credentials_file.h"

#include <spawn.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

enum { POLL_US = 250 * 1000 };

struct restart_options {
    const char *command;
    const char *nodes;
    const char *new_credentials;
    int64_t within_s;
    int64_t refresh_s;
};

struct restart {
    struct cli *cli;
    struct cli quiet;
    const struct restart_options *options;
    uint64_t deadline_ms; /* The monotonic time at which the current wait for a node fails. */
    char why[256]; /* The latest reason why the restart cannot go on, for the error message. */
    bool hopeless; /* Waiting does not end that reason. */
};

static void begin_step(struct restart *restart)
{
    restart->deadline_ms =
        clock_monotonic_ms(clock_system()) + ((uint64_t)restart->options->within_s * 1000);
}

static bool may_wait(const struct restart *restart)
{
    usleep(POLL_US);
    return !restart->hopeless && clock_monotonic_ms(clock_system()) < restart->deadline_ms;
}

static bool rejects_a_release(const json_t *groups)
{
    bool rejects = false;
    SIGHTING_FOREACH(at, groups)
    {
        const json_t *members = json_object_get(at.report, "members");
        for (size_t i = 0; i < json_array_size(members); i++) {
            const char *trouble = json_member_word(json_array_get(members, i), "linkTrouble");
            rejects |= strcmp(trouble, "release") == 0;
        }
    }
    return rejects;
}

/* Judges health like `cluster status`, but ignores archive problems, which a restart may fix, and
 * missing replicas, which waiting does not bring back. */
static bool is_healthy(struct restart *restart)
{
    struct brokers brokers;
    bool healthy = brokers_find(&restart->quiet, &brokers) == CLI_OK;
    json_t *groups = healthy ? groups_status(&restart->quiet, &brokers, NULL) : json_array();
    json_t *findings = json_array();
    snprintf(restart->why, sizeof restart->why, "no nameserver lists a broker group");
    for (size_t i = 0; healthy && i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const char *health = json_member_word(group, "health");
        healthy = json_is_true(json_object_get(group, "healthy")) ||
                  health_parse(health) == HEALTH_ARCHIVE_FAILING ||
                  health_parse(health) == HEALTH_BACKUP_BEHIND;
        snprintf(restart->why, sizeof restart->why, "%s: %s", json_member_word(group, "group"),
                 health_text(health));
    }
    if (!healthy && rejects_a_release(groups)) {
        snprintf(restart->why, sizeof restart->why,
                 "the nodes' releases are too far apart to run together; `raftmq cluster status` "
                 "says what to do");
        restart->hopeless = true;
    }
    if (healthy && record_findings(&restart->quiet, groups, findings)) {
        snprintf(restart->why, sizeof restart->why, "the metadata group is degraded");
        healthy = false;
    }
    json_decref(findings);
    json_decref(groups);
    brokers_close(&brokers);
    return healthy;
}

/* Returns the start time of the replica at `address` as a JSON string, or NULL if it does not
 * report one. */
static json_t *boot_time(struct restart *restart, const char *address)
{
    struct command request;
    struct cli_reply reply = {};
    command_init_request(&request, REQUEST_GET_BROKER_RUNTIME_INFO, 1);
    json_t *body = cli_call(&restart->quiet, address, &request, &reply)
                       ? json_parse(reply.command.body)
                       : NULL;
    json_t *time = json_incref(json_object_get(json_object_get(body, "table"), "bootTimestamp"));
    json_decref(body);
    cli_reply_close(&reply);
    return time;
}

static enum cli_exit drain(struct restart *restart, char *id, bool on)
{
    char refresh[48];
    char within[48];
    snprintf(refresh, sizeof refresh, "--client-refresh=%lld",
             (long long)restart->options->refresh_s);
    snprintf(within, sizeof within, "--within=%lld", (long long)restart->options->within_s);
    // Pass --force, because a group of one or two voters loses its majority in any restart.
    // is_healthy() has already checked the cluster.
    const char *const words[] = {"node",  "drain", id,  "--force", on ? "--wait" : "--undo",
                                 refresh, within,  NULL};
    struct cli cli = *restart->cli;
    cli.out = cli.json ? cli.err : cli.out;
    return cli_run(&cli, words);
}

/* Runs the operator's restart command. The node's id and host come from the cluster, so they are
 * passed in environment variables and never as shell code. */
static enum cli_exit run_command(struct restart *restart, const char *id, const char *address)
{
    struct cli *cli = restart->cli;
    progress_give_way();
    struct slice host = slice_of(address, (size_t)(strrchr(address, ':') - address));
    host = address[0] == '[' ? slice_of(address + 1, host.size - 2) : host;
    char *host_text = mem_copy_text(host);
    char *const argv[] = {(char *)"sh", (char *)"-c", (char *)restart->options->command, NULL};
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status = -1;
    setenv("NODE", id, 1);
    setenv("NODE_HOST", host_text, 1);
    free(host_text);
    fflush(cli->out);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, STDERR_FILENO, STDOUT_FILENO);
    if (posix_spawn(&pid, "/bin/sh", &actions, NULL, argv, environ) == 0) {
        waitpid(pid, &status, 0);
    }
    posix_spawn_file_actions_destroy(&actions);
    return status == 0 ? CLI_OK
                       : cli_fail(cli, CLI_FAILED, "node %s: the command failed with status %d", id,
                                  WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status));
}

static enum cli_exit await_return(struct restart *restart, const char *id, const char *address,
                                  const json_t *booted)
{
    bool restarted = false;
    begin_step(restart);
    do {
        restart->quiet.denied = false;
        json_t *now = restarted ? NULL : boot_time(restart, address);
        restarted = restarted || (now != NULL && !json_equal(now, booted));
        snprintf(restart->why, sizeof restart->why, "%s",
                 restart->quiet.denied ? "access is denied; if the restart changes the secret, "
                                         "repeat the command with --new-credentials"
                 : now == NULL         ? "it does not respond"
                                       : "the command did not restart it");
        json_decref(now);
        if (restarted && is_healthy(restart)) {
            return CLI_OK;
        }
    } while (may_wait(restart));
    struct cli teller = *restart->cli;
    // Otherwise cli_fail() would replace the reason with its general advice about denied access.
    teller.denial = NULL;
    return cli_fail(&teller, CLI_FAILED, "node %s is not back: %s", id, restart->why);
}

static enum cli_exit drain_and_restart(struct restart *restart, char *id, const char *address,
                                       const json_t *booted)
{
    ASSERT(!restart->cli->dry_run);
    struct cli *cli = restart->cli;
    output_line(cli->err, "node %s: draining", id);
    enum cli_exit code = drain(restart, id, true);
    if (code != CLI_OK) {
        return code;
    }
    // Check the cluster's health again, since another node may have failed during the drain.
    while (!is_healthy(restart)) {
        if (!may_wait(restart)) {
            return cli_fail(cli, CLI_DEGRADED, "node %s was not restarted: %s", id, restart->why);
        }
    }
    output_line(cli->err, "node %s: restarting", id);
    code = run_command(restart, id, address);
    if (code != CLI_OK) {
        return code;
    }
    return await_return(restart, id, address, booted);
}

static enum cli_exit restart_node(struct restart *restart, const json_t *node)
{
    struct cli *cli = restart->cli;
    const char *address = json_member_word(node, "address");
    char id[DECIMAL_SIZE_MAX + 1];
    snprintf(id, sizeof id, "%lld", (long long)json_member_number(node, "memberId"));
    json_auto_t *booted = boot_time(restart, address);
    if (booted == NULL || strchr(address, ':') == NULL) {
        return cli_fail(cli, CLI_UNREACHABLE, "node %s does not respond at %s", id, address);
    }
    progress_note("node %s is drained until it restarts, or until `raftmq node drain %s --undo`",
                  id, id);
    enum cli_exit code = drain_and_restart(restart, id, address, booted);
    if (code != CLI_OK) {
        struct restart undo = *restart;
        undo.cli = &undo.quiet;
        undo.quiet.json = false;
        drain(&undo, id, false);
    }
    progress_note("done with node %s", id);
    return code;
}

/* Fills `chosen` with the nodes that --nodes names, in its order, or with all. */
static enum cli_exit choose_nodes(struct restart *restart, json_t *chosen)
{
    struct cli *cli = restart->cli;
    SCOPED(brokers_close) struct brokers brokers = {};
    enum cli_exit code = brokers_find(cli, &brokers);
    if (code != CLI_OK) {
        return code;
    }
    json_auto_t *groups = groups_status(cli, &brokers, NULL);
    json_auto_t *nodes = nodes_of_groups(groups);
    code = groups_check_access(cli, groups, CLI_FAILED);
    if (code != CLI_OK) {
        return code;
    }
    if (restart->options->nodes == NULL) {
        json_array_extend(chosen, nodes);
    }
    SCOPED(buf_close) struct buf ids = {};
    struct slice rest = slice_text(node_ids_of(cli, restart->options->nodes, &ids));
    for (struct slice item; config_next_item(&rest, ',', &item);) {
        int64_t id = 0;
        size_t at = decimal_parse(item, &id) ? 0 : json_array_size(nodes);
        while (at < json_array_size(nodes) &&
               json_member_number(json_array_get(nodes, at), "memberId") != id) {
            at++;
        }
        if (json_array_append(chosen, json_array_get(nodes, at)) != 0) {
            return cli_fail(cli, CLI_NOT_FOUND, "no node %.*s responds", SLICE_ARGS(item));
        }
    }
    return CLI_OK;
}

static enum cli_exit restart_all(struct cli *cli, const struct restart_options *options)
{
    static const struct column columns[] = {
        {"NODE", "node"}, {"ADDRESS", "address"}, {"RESULT", "result"}};
    struct restart restart = {.cli = cli, .quiet = *cli, .options = options};
    if (options->command == NULL || options->command[0] == '\0') {
        return cli_fail(cli, CLI_USAGE, "--command must say how to restart a node");
    }
    json_t *nodes = json_array();
    json_t *rows = json_array();
    restart.quiet.err = NULL;
    enum cli_exit code = choose_nodes(&restart, nodes);
    if (code == CLI_OK && !is_healthy(&restart)) {
        code = cli_fail(cli, CLI_DEGRADED, "nothing was restarted: %s", restart.why);
    }
    for (size_t i = 0; (code == CLI_OK || json_array_size(rows) > 0) && i < json_array_size(nodes);
         i++) {
        json_t *node = json_array_get(nodes, i);
        const char *result = cli->dry_run ? "would be restarted" : "not restarted";
        if (code == CLI_OK && !cli->dry_run) {
            begin_step(&restart);
            code = restart_node(&restart, node);
            result = code == CLI_OK ? "restarted" : "failed";
        }
        json_array_append_new(rows, json_pack("{s:I, s:s, s:s}", "node",
                                              json_member_number(node, "memberId"), "address",
                                              json_member_word(node, "address"), "result", result));
    }
    output_changes(cli, rows, columns, OUTPUT_COUNT(columns));
    json_decref(nodes);
    return code;
}

/* With --new-credentials, a denied request is repeated with the new secret, because the nodes have
 * different secrets until the last has restarted. */
static enum cli_exit run_restart(struct cli *cli, const void *opaque, char **arguments)
{
    const struct restart_options *options = opaque;
    (void)arguments;
    if (options->new_credentials == NULL) {
        return restart_all(cli, options);
    }
    struct cli other = *cli;
    const char *why = credentials_read(&other.credentials, options->new_credentials);
    enum cli_exit code = why != NULL ? cli_fail(cli, CLI_USAGE, "%s", why) : cli_connect(&other);
    if (code == CLI_OK) {
        cli->second = other.client;
        code = restart_all(cli, options);
        cli->second = NULL;
        raftmq_client_close(other.client);
    }
    return code;
}

static const struct restart_options defaults = {.within_s = 600, .refresh_s = 30};

static const struct cli_flag flags[] = {
    {'c', "command", CLI_TEXT, "COMMAND", "shell command that restarts $NODE on $NODE_HOST",
     offsetof(struct restart_options, command), 0, 0},
    {'N', "nodes", CLI_TEXT, NODE_ARGUMENT "[,...]", "only these nodes, in this order",
     offsetof(struct restart_options, nodes), 0, 0},
    {6, "new-credentials", CLI_TEXT, "FILE", "credentials for nodes whose restart changes them",
     offsetof(struct restart_options, new_credentials), 0, 0},
    {'W', "within", CLI_NUMBER, "SECONDS", "timeout of each drain and each return (default: 600)",
     offsetof(struct restart_options, within_s), 1, 86400},
    {'r', "client-refresh", CLI_NUMBER, "SECONDS",
     "route polling interval of clients (30; 0: do not wait for clients)",
     offsetof(struct restart_options, refresh_s), 0, 3600},
    {},
};

const struct cli_command restart_commands[] = {
    {.noun = "cluster",
     .verb = "restart",
     .arguments = "--command COMMAND",
     .summary = "Restart the nodes one at a time, with your own command",
     .notes = "Each node that hosts a broker group is drained and restarted, and the next follows\n"
              "when the cluster is healthy again. The first failure stops the command.\n",
     .flags = flags,
     .defaults = &defaults,
     .options_size = sizeof defaults,
     .run = run_restart,
     .preview = run_restart},
    {},
};
