#include "admin/cluster/users.h"

#include "admin/cluster/record.h"
#include "admin/format/output.h"
#include "common/base/config_syntax.h"
#include "common/base/json_string.h"
#include "common/remoting/body_json.h"
#include "common/remoting/codes.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/rand.h>
#include <unistd.h>

void secret_generate(char out[SECRET_TEXT_SIZE])
{
    uint8_t bytes[SECRET_TEXT_SIZE / 2];
    ASSERT(RAND_priv_bytes(bytes, sizeof bytes) == 1);
    for (size_t i = 0; i < sizeof bytes; i++) {
        snprintf(out + 2 * i, 3, "%02x", bytes[i]);
    }
}

enum cli_exit secret_write(struct cli *cli, const char *path, const char *text)
{
    int file = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (file < 0) {
        return cli_fail(cli, CLI_FAILED, "cannot create %s: %s", path, strerror(errno));
    }
    enum cli_exit code = CLI_OK;
    if (dprintf(file, "%s\n", text) < 0 || fsync(file) != 0) {
        code = cli_fail(cli, CLI_FAILED, "cannot write %s: %s", path, strerror(errno));
        unlink(path);
    }
    close(file);
    return code;
}

enum cli_exit credentials_write(struct cli *cli, const char *path, const char *user,
                                const char *secret)
{
    struct buf text = {0};
    // Valid as YAML too, so that it can serve as mqadmin's tools.yml.
    buf_put_text(&text, "accessKey: ");
    json_put_string(&text, slice_text(user));
    buf_put_text(&text, "\nsecretKey: ");
    json_put_string(&text, slice_text(secret));
    enum cli_exit code = secret_write(cli, path, buf_text(&text));
    buf_close(&text);
    return code;
}

static void add_configured(struct slice settings, json_t *names)
{
    struct config_reader reader = {.rest = settings};
    struct config_line line;
    struct slice name;
    while (config_reader_next(&reader, &line)) {
        while (slice_equals_text(line.key, "groups") && config_next_item(&line.value, ';', &name)) {
            size_t end = name.size; // [ROOM@]NAME[@ID,ID,...]
            while (end > 0 && strchr("0123456789, ", name.data[end - 1]) != NULL) {
                end--;
            }
            name.size = end > 0 && name.data[end - 1] == '@' ? end - 1 : name.size;
            name = config_trim(name);
            json_object_setn_new(names, (const char *)name.data, name.size, json_true());
        }
    }
    config_reader_close(&reader);
}

/* The record knows the groups that were added or retired since the configuration was written. */
static void follow_record(struct cli *cli, const char *address, json_t *names)
{
    struct cli quiet = *cli;
    struct record record = {0};
    bool known = record_open_at(&quiet, address, &record) == STATUS_OK;
    for (size_t i = 1; known && i < record.topology->group_count; i++) {
        const struct topology_group *group = &record.topology->groups[i];
        if (!group_state_is_listed(group->state)) {
            json_object_del(names, group->name.text);
        } else if (node_set_count(&group->placed) > 0) {
            json_object_set_new(names, group->name.text, json_true());
        }
    }
    record_close(&record);
}

/* The groups to reach, as the keys of a new object. The nameserver forgets a group that is down,
 * and a revocation must not miss that one silently, so the brokers' configurations count too. */
static enum cli_exit find_groups(struct cli *cli, const char *only, struct brokers *brokers,
                                 json_t **names)
{
    enum cli_exit code = brokers_find(cli, brokers);
    code = code == CLI_OK ? broker_check(cli, brokers, only) : code;
    *names = json_object();
    for (size_t i = 0; code == CLI_OK && i < brokers->info.broker_count; i++) {
        const struct broker_data *group = &brokers->info.brokers[i];
        struct cli_reply reply = {0};
        struct command request;
        struct host host;
        char address[HOST_TEXT_SIZE];
        if (broker_chosen(group, only)) {
            json_object_setn_new(*names, (const char *)group->name.data, group->name.size,
                                 json_true());
        }
        command_init_request(&request, REQUEST_GET_BROKER_CONFIG, 1);
        if (only == NULL && broker_host(group, &host) &&
            cli_call(cli, host_text(host, address), &request, &reply)) {
            json_t *expected = json_object();
            add_configured(reply.command.body, expected);
            follow_record(cli, address, expected);
            json_object_update_new(*names, expected);
        }
        cli_reply_close(&reply);
    }
    return code;
}

static enum cli_exit unregistered(struct cli *cli, const char *name)
{
    return cli_fail(cli, CLI_UNREACHABLE, "%s: no replica is registered with the nameserver", name);
}

enum cli_exit users_of_group(struct cli *cli, const struct broker_data *group, json_t **users)
{
    struct command request;
    struct cli_reply reply = {0};
    command_init_request(&request, REQUEST_AUTH_LIST_USER, 1);
    enum cli_exit code = ask_leader(cli, group, &request, &reply);
    json_t *list = code == CLI_OK ? json_parse(reply.command.body) : NULL;
    if (code == CLI_OK && !json_is_array(list)) {
        code = cli_nonsense(cli, group->name);
    }
    *users = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_t *user = json_array_get(list, i);
        json_object_set(*users, json_string_value(json_object_get(user, "username")), user);
    }
    json_decref(list);
    cli_reply_close(&reply);
    return code;
}

/* `copies` maps the text of each distinct record to that record with its groups. */
static void merge(json_t *copies, json_t *users, const char *group)
{
    for (void *at = json_object_iter(users); at != NULL; at = json_object_iter_next(users, at)) {
        json_t *user = json_object_iter_value(at);
        char *text = json_dumps(user, JSON_COMPACT | JSON_SORT_KEYS);
        json_t *known = json_object_get(copies, text);
        if (known == NULL) {
            json_object_del(user, "password");
            json_object_set_new(user, "groups", json_string(group));
            json_object_set(copies, text, user);
        } else {
            json_object_set_new(
                known, "groups",
                json_sprintf("%.*s,%s", SLICE_ARGS(json_get_text(known, "groups")), group));
        }
        free(text);
    }
}

enum cli_exit users_merged(struct cli *cli, const char *only, json_t **users)
{
    struct brokers brokers;
    json_t *names;
    json_t *copies = json_object();
    size_t total = 0;
    enum cli_exit code = find_groups(cli, only, &brokers, &names);
    for (void *at = json_object_iter(names); at != NULL; at = json_object_iter_next(names, at)) {
        const char *name = json_object_iter_key(at);
        const struct broker_data *group = brokers_group(&brokers, name);
        json_t *found = NULL;
        enum cli_exit result =
            group == NULL ? unregistered(cli, name) : users_of_group(cli, group, &found);
        code = code == CLI_OK ? result : code;
        total += json_object_size(found);
        merge(copies, found, name);
        json_decref(found);
    }
    if (code == CLI_OK && total != json_object_size(copies) * json_object_size(names)) {
        code = cli_fail(
            cli, CLI_DEGRADED,
            "the broker groups differ; repeat the last change, or run `raftmq user sync GROUP`");
    }
    *users = json_array();
    for (void *at = json_object_iter(copies); at != NULL; at = json_object_iter_next(copies, at)) {
        json_array_append(*users, json_object_iter_value(at));
    }
    json_decref(copies);
    json_decref(names);
    brokers_close(&brokers);
    return code;
}

enum cli_exit users_send(struct cli *cli, const struct broker_data *group, struct command *request,
                         const json_t *body)
{
    struct cli_reply reply = {0};
    char *text = body == NULL ? NULL : json_dumps(body, JSON_COMPACT);
    request->body = slice_text(text);
    enum cli_exit code = ask_leader(cli, group, request, &reply);
    request->body = (struct slice){0};
    cli_reply_close(&reply);
    free(text);
    return code;
}

enum cli_exit users_change(struct cli *cli, const char *only, struct command *request,
                           const json_t *body)
{
    static const struct column columns[] = {{"GROUP", "group"}, {"RESULT", "result"}};
    struct brokers brokers;
    json_t *names;
    json_t *rows = json_array();
    size_t changed = 0;
    enum cli_exit code = find_groups(cli, only, &brokers, &names);
    for (void *at = json_object_iter(names); at != NULL; at = json_object_iter_next(names, at)) {
        const char *name = json_object_iter_key(at);
        const struct broker_data *group = brokers_group(&brokers, name);
        enum cli_exit result =
            group == NULL ? unregistered(cli, name) : users_send(cli, group, request, body);
        const char *failure = result == CLI_UNREACHABLE ? "unreachable" : "rejected";
        json_array_append_new(rows, json_pack("{s:s, s:s}", "group", name, "result",
                                              result == CLI_OK ? "done" : failure));
        changed += result == CLI_OK;
        code = code == CLI_OK ? result : code;
    }
    output_rows(cli, rows, columns, OUTPUT_COUNT(columns));
    if (code != CLI_OK && changed > 0) {
        cli_fail(cli, code,
                 "the change reached %zu of %zu broker groups; it is safe to repeat the command",
                 changed, json_object_size(names));
    }
    json_decref(names);
    brokers_close(&brokers);
    return code;
}
