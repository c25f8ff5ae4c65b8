/* EndTransaction, and the recovery of orphaned transactions. The producer group is the topic. */
#include "broker/grpc/format/transaction_token.h"
#include "broker/grpc/format/translate.h"
#include "broker/grpc/methods/methods.h"
#include "broker/grpc/sessions/session.h"
#include "broker/grpc/sessions/upstream.h"
#include "broker/grpc/transport/budget.h"
#include "broker/grpc/transport/jobs.h"

#include <stdlib.h>

static void respond(struct call *call, const struct command *response)
{
    Pb__Status *status = upstream_status(call, response);
    if (response->code == status_response_code(STATUS_TRANSACTION_UNKNOWN)) {
        status->code = PB__CODE__INVALID_TRANSACTION_ID;
    }
    call_reply_status(call, status);
}

/* The gateway retries a final decision if the broker group was unavailable. That is harmless, and
 * SDKs do not retry it themselves. */
static void on_decided(struct call *call, const struct command *response)
{
    if (!upstream_retry(call, response, rpc_end_transaction)) {
        respond(call, response);
    }
}

static void leave_undecided(struct call *call)
{
    call_reply_status(call, proto_ok(&call->arena));
}

void rpc_end_transaction(struct call *call)
{
    const Pb__EndTransactionRequest *request = call->request;
    struct transaction_token token;
    struct target *target = NULL;
    if (!require_topic(call, request->topic)) {
        return;
    }
    if (transaction_token_parse(proto_slice(request->transaction_id),
                                proto_slice(request->message_id), &token)) {
        target = catalog_find(&call->gateway->catalog, token.broker);
    }
    if (target == NULL) {
        CALL_FAIL(call, INVALID_TRANSACTION_ID,
                  "this cluster did not issue that transaction id for that message");
        return;
    }
    if ((unsigned)request->resolution > PB__TRANSACTION_RESOLUTION__ROLLBACK) {
        CALL_FAIL(call, BAD_REQUEST, "the resolution must be COMMIT, ROLLBACK or unspecified");
        return;
    }
    bool commit = request->resolution == PB__TRANSACTION_RESOLUTION__COMMIT;
    if (!commit && request->resolution != PB__TRANSACTION_RESOLUTION__ROLLBACK) {
        upstream_authorize(call, "Pub", request->topic, NULL, leave_undecided);
        return;
    }
    bool from_check =
        token.from_check || request->source == PB__TRANSACTION_SOURCE__SOURCE_SERVER_CHECK;
    // A rollback in response to a check-back is never repeated. Applied again after its grace
    // period, it would count as the response to a second check, and become final.
    bool provisional = from_check && !commit;
    if (provisional && call->repeated) {
        CALL_FAIL(call, HA_NOT_AVAILABLE, "the outcome is unknown, and the broker will ask again");
        return;
    }
    struct draft draft;
    draft_init(&draft, REQUEST_END_TRANSACTION);
    draft_text(&draft, "producerGroup", proto_name(request->topic));
    draft_number(&draft, "commitLogOffset", token.position);
    draft_number(&draft, "tranStateTableOffset", token.half_offset);
    draft_number(&draft, "commitOrRollback", commit ? SYS_FLAG_COMMIT : SYS_FLAG_ROLLBACK);
    draft_flag(&draft, "fromTransactionCheck", from_check);
    upstream_ask_by(call, from_check ? PATH_USUAL : PATH_SHORT, target, &draft,
                    provisional ? respond : on_decided);
}

/* A transaction check-back on its way to a gRPC producer. */
struct orphan {
    struct job job;
    struct session *session;
    struct transaction_token token;
    struct arena arena;
    struct message half;
    Pb__Message *message;
};

static void translate_orphan(struct job *job)
{
    struct orphan *orphan = CONTAINER_OF(job, struct orphan, job);
    size_t unlimited = SIZE_MAX;
    orphan->message = translate_from_stored(&orphan->arena, &orphan->half, &unlimited);
}

static bool can_recover(const struct session *session)
{
    return session->telemetry != NULL && session->connection != NULL &&
           !budget_congested(session->connection);
}

static void send_orphan(struct job *job)
{
    struct orphan *orphan = CONTAINER_OF(job, struct orphan, job);
    struct arena *arena = &orphan->arena;
    if (can_recover(orphan->session)) {
        Pb__OrphanedTransaction *transaction = PROTO_NEW(arena, orphaned_transaction);
        struct slice id = proto_slice(orphan->message->system_properties->message_id);
        transaction->message = orphan->message;
        transaction->transaction_id =
            proto_bytes(transaction_token_format(&orphan->token, id, arena));
        Pb__TelemetryCommand *command = PROTO_NEW(arena, telemetry_command);
        command->status = proto_ok(arena);
        command->recover_orphaned_transaction_command = transaction;
        call_write(orphan->session->telemetry, &command->base);
    }
    orphan->session->orphan_bytes -= orphan->half.body.size;
    session_release(orphan->session);
    arena_close(arena);
    free(orphan);
}

void recover_orphaned_transaction(struct session *session, struct target *target,
                                  const struct command *check)
{
    enum { WAITING_BYTES_MAX = 8 * 1024 * 1024 };
    struct message half;
    size_t size;
    if (!can_recover(session) || session->orphan_bytes > WAITING_BYTES_MAX ||
        message_decode(check->body, &half, &size) != STATUS_OK) {
        return; // Dropping the check-back is safe, because the broker checks again.
    }
    struct orphan *orphan = mem_alloc(sizeof *orphan);
    *orphan = (struct orphan){
        .job = {.run = translate_orphan, .done = send_orphan},
        .session = session,
        .token.broker = name_slice(&target->name),
        .token.position = field_number(check, "commitLogOffset"),
        .token.half_offset = field_number(check, "tranStateTableOffset"),
        .token.from_check = true,
        .half = half,
    };
    session->references++;
    session->orphan_bytes += half.body.size;
    orphan->message = translate_from_stored(&orphan->arena, &half, &session->gateway->unpack_left);
    if (orphan->message != NULL) {
        send_orphan(&orphan->job);
        return;
    }
    struct slice copy = arena_copy(&orphan->arena, check->body);
    ASSERT(message_decode(copy, &orphan->half, &size) == STATUS_OK);
    job_submit(session->gateway, session->connection, &orphan->job);
}
