/* raftmq acl: lists and changes the access policies of replicated users. The brokers validate the
 * policies. */
#include "admin/cluster/metadata/users.h"
#include "admin/cluster/requests/fan_out.h"
#include "admin/format/output.h"
#include "common/base/scoped.h"
#include "common/base/settings/config_syntax.h"
#include "common/remoting/body_json.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"

#include <stdlib.h>
#include <strings.h>

enum {
    ARGUMENTS_MAX = 1024,
    /* A short timeout for the preliminary check, so that a silent broker group does not delay a
     * deny in the other groups. */
    PROBE_MS = 1000,
};

struct acl_options {
    const char *broker;
    struct cli_list sources;
    bool fallback;
};

static json_t *split(const char *text)
{
    json_t *list = json_array();
    struct slice rest = slice_text(text);
    struct slice item;
    while (config_next_item(&rest, ',', &item)) {
        json_array_append_new(list, json_slice(item));
    }
    return list;
}

static json_t *join(const json_t *list)
{
    struct buf text = {0};
    for (size_t i = 0; i < json_array_size(list); i++) {
        buf_put_text(&text, i == 0 ? "" : ",");
        buf_put_slice(&text, json_as_text(json_array_get(list, i)));
    }
    json_t *joined = text.size == 0 ? json_null() : json_slice(buf_slice(&text));
    buf_close(&text);
    return joined;
}

static const char *policy_type(const struct acl_options *options)
{
    return options->fallback ? "Default" : "Custom";
}

/* --- Showing ------------------------------------------------------------------------------ */

static const struct column columns[] = {{"USER", "username"},     {"POLICY", "policyType"},
                                        {"RESOURCE", "resource"}, {"DECISION", "decision"},
                                        {"ACTIONS", "actions"},   {"SOURCES", "sourceIps"},
                                        {"GROUPS", "groups"}};

static void add_rows(const struct cli *cli, const json_t *user, json_t *rows)
{
    const json_t *policies = json_object_get(user, "policies");
    for (size_t i = 0; i < json_array_size(policies); i++) {
        const json_t *policy = json_array_get(policies, i);
        const json_t *entries = json_object_get(policy, "entries");
        for (size_t k = 0; k < json_array_size(entries); k++) {
            json_t *row = json_array_get(entries, k);
            json_object_set(row, "username", json_object_get(user, "username"));
            json_object_set(row, "groups", json_object_get(user, "groups"));
            json_object_set(row, "policyType", json_object_get(policy, "policyType"));
            if (!cli->json) {
                json_object_set_new(row, "actions", join(json_object_get(row, "actions")));
                json_object_set_new(row, "sourceIps", join(json_object_get(row, "sourceIps")));
            }
            json_array_append(rows, row);
        }
    }
}

/* Appends the policy entries of the user `name` to `rows`, or those of all users if `name` is
 * NULL. */
static enum cli_exit read_rows(struct cli *cli, const char *broker, const char *name, json_t *rows)
{
    json_t *users;
    bool found = name == NULL;
    enum cli_exit code = users_merged(cli, broker, &users);
    for (size_t i = 0; i < json_array_size(users); i++) {
        const json_t *user = json_array_get(users, i);
        if (name == NULL || slice_equals_text(json_get_text(user, "username"), name)) {
            found = true;
            add_rows(cli, user, rows);
        }
    }
    json_decref(users);
    return code == CLI_OK && !found ? cli_fail(cli, CLI_NOT_FOUND, "no such user: %s", name) : code;
}

/* Compares two resources as brokers do: the type before the colon is case-insensitive. */
static bool same_resource(const char *a, const char *b)
{
    size_t type = strcspn(a, ":");
    return strncasecmp(a, b, type) == 0 && strcmp(a + type, b + type) == 0;
}

static void keep_named(json_t *rows, const struct acl_options *options, char **resources)
{
    for (size_t i = json_array_size(rows); i > 0; i--) {
        const json_t *row = json_array_get(rows, i - 1);
        char **named = resources;
        while (*named != NULL && !same_resource(json_member_word(row, "resource"), *named)) {
            named++;
        }
        if (*named == NULL ||
            strcmp(json_member_word(row, "policyType"), policy_type(options)) != 0) {
            json_array_remove(rows, i - 1);
        }
    }
}

/* Takes ownership of `rows`. */
static void print_rows(struct cli *cli, json_t *rows)
{
    output_sort(rows, columns, 4);
    output_rows(cli, rows, columns, OUTPUT_COUNT(columns));
}

static enum cli_exit run_list(struct cli *cli, const void *opaque, char **arguments)
{
    const struct acl_options *options = opaque;
    json_t *rows = json_array();
    enum cli_exit code = read_rows(cli, options->broker, arguments[0], rows);
    print_rows(cli, rows);
    return code;
}

/* --- Changing ----------------------------------------------------------------------------- */

/* Records one broker group's response to a dry run. `plans` maps each distinct set of resulting
 * policies to a user object with those policies and the groups that returned them. */
static void note_plan(json_t *plans, const char *name, struct slice group, struct slice body)
{
    json_t *policies = json_parse(body);
    policies_sort(policies);
    char *text = json_dumps(policies, JSON_COMPACT | JSON_SORT_KEYS);
    json_t *known = json_object_get(plans, text);
    if (known != NULL) {
        json_object_set_new(
            known, "groups",
            json_sprintf("%s,%.*s", json_member_word(known, "groups"), SLICE_ARGS(group)));
    } else if (text != NULL) {
        json_object_set_new(plans, text,
                            json_pack("{s:o, s:o, s:O}", "username", json_slice(slice_text(name)),
                                      "groups", json_slice(group), "policies", policies));
    }
    free(text);
    json_decref(policies);
}

/* Sends the change to each broker group as a dry run, and appends to `rows` the policy entries that
 * the user would then have. */
static enum cli_exit rehearse(struct cli *cli, const char *broker, const char *name,
                              const struct command *request, json_t *rows)
{
    struct fan_out fan;
    json_t *plans = json_object();
    const char *text;
    json_t *plan;
    fan_open(cli, &fan, broker);
    FAN_OUT(group, &fan)
    {
        struct cli_reply reply = {0};
        enum cli_exit code = ask_leader(cli, group, request, &reply);
        if (code == CLI_OK && !reply.unchecked) {
            note_plan(plans, name, group->name, reply.command.body);
        }
        fan_note(&fan, code);
        cli_reply_close(&reply);
    }
    json_object_foreach(plans, text, plan)
    {
        add_rows(cli, plan, rows);
    }
    enum cli_exit code = fan_end(&fan, FAN_NOT_SHOWN);
    json_decref(plans);
    fan_close(&fan);
    return code;
}

static bool has_word(const json_t *words, const char *word)
{
    bool found = false;
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *each = json_string_value(json_array_get(words, i));
        found |= each != NULL && word != NULL && strcasecmp(each, word) == 0;
    }
    return found;
}

/* True if `entry` names all the actions and source addresses of the `earlier` policy entry. */
static bool covers(const json_t *entry, const json_t *earlier)
{
    const json_t *named = json_object_get(entry, "actions");
    const json_t *actions = json_object_get(earlier, "actions");
    const json_t *sources = json_object_get(entry, "sourceIps");
    bool covered =
        json_array_size(sources) == 0 || json_equal(sources, json_object_get(earlier, "sourceIps"));
    for (size_t i = 0; i < json_array_size(actions) && !has_word(named, "All"); i++) {
        covered &= has_word(named, json_string_value(json_array_get(actions, i)));
    }
    return covered;
}

/* Appends a user's policy entries to `rows` if the group's leader would replace them with a new
 * entry for the same resource, as Apache and releases before 0.4 do. Failures are ignored; the
 * change itself will report them. */
static void read_replaceable(const struct cli *cli, const struct broker_data *group,
                             struct slice subject, json_t *rows)
{
    struct cli quiet = cli_quiet(cli);
    struct command request;
    struct cli_reply reply = {0};
    quiet.json = true; // In JSON mode, add_rows() keeps actions and sources as arrays.
    quiet.timeout_ms = cli->timeout_ms < PROBE_MS ? cli->timeout_ms : PROBE_MS;
    command_init_request(&request, REQUEST_RAFTMQ_ROSTER, 1);
    bool replaces = call_leader(&quiet, group, &request, &reply) == CLI_OK &&
                    reply.command.code == RESPONSE_REQUEST_CODE_NOT_SUPPORTED;
    command_init_request(&request, REQUEST_AUTH_GET_ACL, 1);
    command_add(&request, "subject", subject);
    if (replaces && ask_leader(&quiet, group, &request, &reply) == CLI_OK) {
        json_t *acl = json_parse(reply.command.body);
        add_rows(&quiet, acl, rows);
        json_decref(acl);
    }
    cli_reply_close(&reply);
}

/* Fails if a new entry would replace a broader deny on a broker that keeps one entry per resource.
 * `entry` stands for all new entries, which differ only in their resources. */
static enum cli_exit check_denies_stay(struct cli *cli, const struct acl_options *options,
                                       char **resources, struct slice subject, const json_t *entry)
{
    struct fan_out fan;
    struct cli quiet = cli_quiet(cli);
    json_t *rows = json_array();
    enum cli_exit code = CLI_OK;
    fan_open(&quiet, &fan, options->broker);
    FAN_OUT(group, &fan)
    {
        read_replaceable(cli, group, subject, rows);
    }
    keep_named(rows, options, resources);
    for (size_t i = 0; code == CLI_OK && i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        if (strcmp(json_member_word(row, "decision"), "Deny") == 0 && !covers(entry, row)) {
            code = cli_fail(cli, CLI_FAILED,
                            "this would lift the deny for %s, because a broker of another kind or "
                            "release keeps one entry per resource; name all denied actions and "
                            "sources too, or run `raftmq acl revoke` first",
                            json_member_word(row, "resource"));
        }
    }
    json_decref(rows);
    fan_close(&fan);
    return code;
}

static enum cli_exit send_entries(struct cli *cli, const struct acl_options *options,
                                  char **arguments, const json_t *acl)
{
    struct command request;
    command_init_request(&request, REQUEST_AUTH_CREATE_ACL, 1);
    command_add(&request, "subject", json_get_text(acl, "subject"));
    if (!cli->dry_run) {
        return users_change(cli, options->broker, &request, acl);
    }
    json_t *rows = json_array();
    char *body = json_dumps(acl, JSON_COMPACT);
    request.body = slice_text(body);
    enum cli_exit code = rehearse(cli, options->broker, arguments[0], &request, rows);
    keep_named(rows, options, arguments + 2);
    output_sort(rows, columns, 4);
    output_changes(cli, rows, columns, OUTPUT_COUNT(columns));
    free(body);
    return code;
}

static enum cli_exit put(struct cli *cli, const struct acl_options *options, char **arguments,
                         const char *decision)
{
    json_auto_t *sources = json_array();
    for (size_t i = 0; i < options->sources.count; i++) {
        if (strchr(options->sources.items[i], '.') == NULL) {
            return cli_fail(cli, CLI_USAGE, "--source: expected IPv4 addresses or CIDR blocks");
        }
        json_t *some = split(options->sources.items[i]);
        json_array_extend(sources, some);
        json_decref(some);
    }
    SCOPED(buf_close) struct buf subject = {0};
    json_t *entries = json_array();
    for (char **resource = arguments + 2; *resource != NULL; resource++) {
        json_array_append_new(entries, json_pack("{s:o, s:o, s:O, s:s}", "resource",
                                                 json_slice(slice_text(*resource)), "actions",
                                                 split(arguments[1]), "sourceIps", sources,
                                                 "decision", decision));
    }
    buf_printf(&subject, "User:%s", arguments[0]);
    json_auto_t *acl =
        json_pack("{s:o, s:[{s:s, s:o}]}", "subject", json_slice(buf_slice(&subject)), "policies",
                  "policyType", policy_type(options), "entries", entries);
    enum cli_exit code = check_denies_stay(cli, options, arguments + 2, buf_slice(&subject),
                                           json_array_get(entries, 0));
    if (code != CLI_OK) {
        return code;
    }
    return send_entries(cli, options, arguments, acl);
}

static enum cli_exit run_grant(struct cli *cli, const void *options, char **arguments)
{
    return put(cli, options, arguments, "Allow");
}

static enum cli_exit run_deny(struct cli *cli, const void *options, char **arguments)
{
    return put(cli, options, arguments, "Deny");
}

static void warn_of_revocation(struct cli *cli, char **arguments, const json_t *removed)
{
    bool denies = false;
    for (size_t i = 0; i < json_array_size(removed); i++) {
        denies |= strcmp(json_member_word(json_array_get(removed, i), "decision"), "Deny") == 0;
    }
    if (denies) {
        cli_fail(cli, CLI_OK, "warning: without its deny for %s, broader grants of %s apply there",
                 arguments[1], arguments[0]);
    } else if (json_array_size(removed) == 0) {
        cli_fail(cli, CLI_OK,
                 "warning: %s had no entry for %s; `raftmq acl list` shows broader ones",
                 arguments[0], arguments[1]);
    }
}

static enum cli_exit run_revoke(struct cli *cli, const void *opaque, char **arguments)
{
    const struct acl_options *options = opaque;
    struct command request;
    struct buf subject = {0};
    if (arguments[1][0] == '\0') {
        return cli_fail(cli, CLI_USAGE, "RESOURCE must not be empty");
    }
    struct cli quiet = cli_quiet(cli);
    json_t *removed = json_array();
    bool complete = read_rows(&quiet, options->broker, arguments[0], removed) == CLI_OK;
    keep_named(removed, options, arguments + 1);
    buf_printf(&subject, "User:%s", arguments[0]);
    command_init_request(&request, REQUEST_AUTH_DELETE_ACL, 1);
    command_add(&request, "subject", buf_slice(&subject));
    command_add(&request, "resource", slice_text(arguments[1]));
    command_add(&request, "policyType", slice_text(policy_type(options)));
    enum cli_exit code = users_change(cli, options->broker, &request, NULL);
    if (cli->dry_run && (code == CLI_OK || code == CLI_UNREACHABLE)) {
        print_rows(cli, json_incref(removed));
    }
    if ((code == CLI_OK || code == CLI_UNREACHABLE) && (complete || json_array_size(removed) > 0)) {
        warn_of_revocation(cli, arguments, removed);
    }
    json_decref(removed);
    buf_close(&subject);
    return code;
}

static const struct cli_flag put_flags[] = {
    {'s', "source", CLI_LIST, "IP[/BITS][,...]",
     "only for clients at these IPv4 addresses (repeatable)", offsetof(struct acl_options, sources),
     0, 0},
    {'d', "default", CLI_SWITCH, NULL,
     "use the Default policy, which applies if no other entry matches",
     offsetof(struct acl_options, fallback), 0, 0},
    {'b', "broker", CLI_TEXT, "GROUP", "only this broker group",
     offsetof(struct acl_options, broker), 0, 0},
    {0},
};

static const struct cli_flag revoke_flags[] = {
    {'d', "default", CLI_SWITCH, NULL,
     "use the Default policy, which applies if no other entry matches",
     offsetof(struct acl_options, fallback), 0, 0},
    {'b', "broker", CLI_TEXT, "GROUP", "only this broker group",
     offsetof(struct acl_options, broker), 0, 0},
    {0},
};

static const struct cli_flag list_flags[] = {
    {'b', "broker", CLI_TEXT, "GROUP", "only this broker group",
     offsetof(struct acl_options, broker), 0, 0},
    {0},
};

const struct cli_command acl_commands[] = {
    {
        .noun = "acl",
        .verb = "grant",
        .arguments = "USER ACTIONS RESOURCE...",
        .summary = "Allow a user actions on resources",
        .notes =
            "ACTIONS: Pub, Sub, Create, Update, Delete, Get, List or All, separated by commas.\n"
            "RESOURCE: Topic:NAME, Group:NAME, Cluster:NAME or *. A NAME may end with *.\n"
            "It replaces an earlier grant for the same resource, and lifts a deny for that "
            "resource\n"
            "only for these actions and sources.\n",
        .flags = put_flags,
        .options_size = sizeof(struct acl_options),
        .arguments_min = 3,
        .arguments_max = ARGUMENTS_MAX,
        .run = run_grant,
        .preview = run_grant,
    },
    {
        .noun = "acl",
        .verb = "deny",
        .arguments = "USER ACTIONS RESOURCE...",
        .summary = "Make an exception to a broader grant",
        .notes = "It adds to the user's entries for the same resource.\n",
        .flags = put_flags,
        .options_size = sizeof(struct acl_options),
        .arguments_min = 3,
        .arguments_max = ARGUMENTS_MAX,
        .run = run_deny,
        .preview = run_deny,
    },
    {
        .noun = "acl",
        .verb = "revoke",
        .arguments = "USER RESOURCE",
        .summary = "Remove a user's grant and denies for a resource",
        .flags = revoke_flags,
        .options_size = sizeof(struct acl_options),
        .arguments_min = 2,
        .arguments_max = 2,
        .run = run_revoke,
        .preview = run_revoke,
    },
    {
        .noun = "acl",
        .verb = "list",
        .arguments = "[USER]",
        .summary = "List policy entries; exit with 5 if broker groups differ",
        .flags = list_flags,
        .options_size = sizeof(struct acl_options),
        .arguments_min = 0,
        .arguments_max = 1,
        .run = run_list,
    },
    {.noun = NULL},
};
