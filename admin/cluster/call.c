#include "admin/cluster/call.h"

#include "admin/cluster/requests/roll_call.h"
#include "admin/format/progress.h"
#include "common/base/arena.h"
#include "common/base/clock.h"
#include "common/net/resolver.h"
#include "common/net/tls_rejection.h"
#include "common/remoting/cluster/rehearsal.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/response_status.h"

/* A connection that takes this long to fail was not refused. */
enum { SILENCE_MS = 1000 };

static void take_response(struct cli_reply *reply);
static const char *copy(struct arena *arena, struct slice text);

void cli_reply_close(struct cli_reply *reply)
{
    raftmq_response_free(reply->response);
    reply->response = NULL;
}

const char *cli_failure_kind(const char *address, const struct cli_reply *reply)
{
    struct host host;
    struct resolved resolved;
    union socket_address literal;
    if (host_parse(slice_text(address), &host) == STATUS_OK && !resolver_literal(host, &literal)) {
        (void)resolver_result(host, NULL, &resolved); // Of the lookup for that very call.
        if (resolved.count == 0) {
            return "unresolved";
        }
    }
    return reply->silent ? "unanswered" : reply->dropped ? "dropped" : "unconnected";
}

static void note_denial(struct cli *cli, bool denied, struct slice remark)
{
    if (cli->denial != NULL) {
        cli->denial->latest = denied;
    }
    if (cli->denial != NULL && denied) {
        snprintf(cli->denial->remark, sizeof cli->denial->remark, "%.*s", SLICE_ARGS(remark));
    }
}

/* A broker that does may reject the change itself as unsupported. ROSTER is of the same release. */
static bool knows_rehearsals(struct cli *cli, const char *address)
{
    struct raftmq_response *response = NULL;
    struct raftmq_error error;
    bool knows = raftmq_invoke(cli->client, address, REQUEST_RAFTMQ_ROSTER, NULL, 0, NULL, 0,
                               cli->timeout_ms, &response, &error) != RAFTMQ_OK ||
                 response->code != RESPONSE_REQUEST_CODE_NOT_SUPPORTED;
    raftmq_response_free(response);
    return knows;
}

/* Names the way out if the server may have no TLS, or a certificate for another name. */
static void advise_on_tls(const struct cli *cli, struct raftmq_error *error)
{
    size_t size = strlen(error->remark);
    if (cli->tls.way_out != NULL && tls_was_unspoken(error->remark)) {
        snprintf(error->remark + size, sizeof error->remark - size,
                 "; if the server has no TLS, add %s", cli->tls.way_out);
    } else if (tls_name_was_wrong(error->remark)) {
        snprintf(error->remark + size, sizeof error->remark - size,
                 "; issue one for that address, or add --tls-any-name");
    }
}

bool cli_call(struct cli *cli, const char *address, const struct command *request,
              struct cli_reply *reply)
{
    uint64_t began_ms = clock_monotonic_ms(clock_system());
    reply->silent = false;
    reply->dropped = false;
    if (cli->deadline_ms != 0 && began_ms > cli->deadline_ms) {
        cli_reply_close(reply);
        reply->error = (struct raftmq_error){.status = RAFTMQ_CONNECT_FAILED,
                                             .remark = "the command ran out of time"};
        return false;
    }
    const struct raftmq_error *silence = roll_call_silence(cli->roll, address);
    if (silence != NULL) {
        cli_reply_close(reply);
        reply->error = *silence;
        reply->silent = true;
        note_denial(cli, false, (struct slice){});
        return false;
    }
    progress_request(address);
    struct arena texts = {};
    struct raftmq_property *fields = arena_array(&texts, request->field_count + 2, sizeof *fields);
    for (uint32_t i = 0; i < request->field_count; i++) {
        fields[i].name = copy(&texts, request->fields[i].name);
        fields[i].value = copy(&texts, request->fields[i].value);
    }
    size_t count = request->field_count;
    if (cli->on_behalf != NULL) {
        fields[count++] = (struct raftmq_property){FIELD_ON_BEHALF, cli->on_behalf};
    }
    char rehearsed[16];
    bool rehearses = cli->dry_run && request_can_be_rehearsed(request->code);
    if (rehearses) {
        snprintf(rehearsed, sizeof rehearsed, "%d", request->code);
        fields[count++] = (struct raftmq_property){FIELD_REHEARSE, rehearsed};
    }
    cli_reply_close(reply);
    int32_t code = rehearses ? REQUEST_RAFTMQ_REHEARSE : request->code;
    enum raftmq_status status =
        raftmq_invoke(cli->client, address, code, fields, count, request->body.data,
                      request->body.size, cli->timeout_ms, &reply->response, &reply->error);
    if (status == RAFTMQ_OK && cli->second != NULL &&
        reply->response->code == RESPONSE_NO_PERMISSION) {
        cli_reply_close(reply);
        status =
            raftmq_invoke(cli->second, address, code, fields, count, request->body.data,
                          request->body.size, cli->timeout_ms, &reply->response, &reply->error);
    }
    arena_close(&texts);
    progress_response();
    if (status != RAFTMQ_OK) {
        reply->silent = status == RAFTMQ_TIMED_OUT ||
                        (status == RAFTMQ_CONNECT_FAILED &&
                         clock_monotonic_ms(clock_system()) - began_ms >= SILENCE_MS);
        // After a lost connection, the client fails calls for a moment without connecting.
        reply->dropped = status == RAFTMQ_CONNECTION_LOST ||
                         roll_call_dropped(cli->roll, address) ||
                         tls_was_unspoken(reply->error.remark);
        advise_on_tls(cli, &reply->error);
        note_denial(cli, false, (struct slice){});
        return false;
    }
    take_response(reply);
    reply->unchecked = rehearses && reply->command.code == RESPONSE_REQUEST_CODE_NOT_SUPPORTED &&
                       !knows_rehearsals(cli, address);
    if (reply->unchecked) {
        reply->command = (struct command){};
        cli->unchecked = true;
    }
    cli->denied |= reply->command.code == RESPONSE_NO_PERMISSION;
    note_denial(cli, response_status(&reply->command) == STATUS_DENIED, reply->command.remark);
    return true;
}

static void take_response(struct cli_reply *reply)
{
    const struct raftmq_response *response = reply->response;
    ASSERT(response->field_count <= HEADER_FIELDS_MAX);
    reply->command = (struct command){
        .code = response->code,
        .remark = slice_text(response->remark),
        .field_count = (uint32_t)response->field_count,
        .body = slice_of(response->body, response->body_size),
    };
    for (size_t i = 0; i < response->field_count; i++) {
        reply->command.fields[i] = (struct field){
            .name = slice_text(response->fields[i].name),
            .value = slice_text(response->fields[i].value),
        };
    }
}

static const char *copy(struct arena *arena, struct slice text)
{
    return (const char *)arena_copy(arena, text).data;
}

enum cli_exit cli_client_failed(struct cli *cli, const struct raftmq_error *error)
{
    bool unknown = error->code == RESPONSE_TOPIC_NOT_EXIST ||
                   error->code == RESPONSE_SUBSCRIPTION_GROUP_NOT_EXIST;
    note_denial(cli, error->code == RESPONSE_NO_PERMISSION, slice_text(error->remark));
    switch (error->status) {
    case RAFTMQ_INVALID_ARGUMENT:
        return cli_fail(cli, CLI_USAGE, "%s", error->remark);
    case RAFTMQ_REFUSED:
        return cli_fail(cli, unknown ? CLI_NOT_FOUND : CLI_FAILED, "%s (%d) %s",
                        response_code_name(error->code), error->code, error->remark);
    default:
        struct raftmq_error advised = *error;
        advise_on_tls(cli, &advised);
        return cli_fail(cli, CLI_UNREACHABLE, "%s", advised.remark);
    }
}
