/* EndTransaction, and the recovery of orphaned transactions. The producer group is the topic. */
#include "broker/grpc/format/transaction_token.h"
#include "broker/grpc/format/translate.h"
#include "broker/grpc/methods/methods.h"
#include "broker/grpc/sessions/session.h"
#include "broker/grpc/sessions/upstream.h"
#include "broker/grpc/transport/budget.h"

static void on_ended(struct call *call, const struct command *response)
{
    // Repeating a decision is harmless, and SDKs do not do it themselves.
    if (upstream_retry(call, response, rpc_end_transaction)) {
        return;
    }
    Pb__Status *status = upstream_status(call, response);
    if (response->code == status_response_code(STATUS_TRANSACTION_UNKNOWN)) {
        status->code = PB__CODE__INVALID_TRANSACTION_ID;
    }
    call_reply_status(call, status);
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
    struct draft draft;
    draft_init(&draft, REQUEST_END_TRANSACTION);
    draft_text(&draft, "producerGroup", proto_name(request->topic));
    draft_number(&draft, "commitLogOffset", token.position);
    draft_number(&draft, "tranStateTableOffset", token.half_offset);
    draft_number(&draft, "commitOrRollback", commit ? SYS_FLAG_COMMIT : SYS_FLAG_ROLLBACK);
    draft_flag(&draft, "fromTransactionCheck",
               token.from_check || request->source == PB__TRANSACTION_SOURCE__SOURCE_SERVER_CHECK);
    upstream_ask(call, target, &draft, on_ended);
}

void recover_orphaned_transaction(struct session *session, struct target *target,
                                  const struct command *check)
{
    struct message half;
    size_t size;
    if (session->telemetry == NULL || budget_congested(session->connection) ||
        message_decode(check->body, &half, &size) != STATUS_OK) {
        return; // The broker checks again.
    }
    const struct transaction_token token = {
        .broker = name_slice(&target->name),
        .position = field_number(check, "commitLogOffset"),
        .half_offset = field_number(check, "tranStateTableOffset"),
        .from_check = true,
    };
    struct arena arena = {0};
    Pb__OrphanedTransaction *orphan = PROTO_NEW(&arena, orphaned_transaction);
    orphan->message = translate_from_stored(&arena, &half);
    struct slice id = proto_slice(orphan->message->system_properties->message_id);
    orphan->transaction_id = proto_bytes(transaction_token_format(&token, id, &arena));
    Pb__TelemetryCommand *command = PROTO_NEW(&arena, telemetry_command);
    command->status = proto_ok(&arena);
    command->recover_orphaned_transaction_command = orphan;
    call_write(session->telemetry, &command->base);
    arena_close(&arena);
}
