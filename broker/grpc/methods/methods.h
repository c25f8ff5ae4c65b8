/* The methods of MessagingService, in rpc_*.c. Gateway thread. */
#ifndef BROKER_GRPC_METHODS_METHODS_H
#define BROKER_GRPC_METHODS_METHODS_H

#include "broker/grpc/transport/call.h"

/* By HTTP path; NULL if it is not implemented. */
const struct method *method_find(struct slice path);
/* Every method that is served. */
const struct method *method_table(size_t *count);
/* Identify and authenticate the client, then run call->method. */
void method_run(struct call *call);
/* Add a call that has ended to the gateway's statistics. */
void method_count(const struct call *call, enum call_result result);

/* If the name is invalid, fail the call and return false. */
bool require_topic(struct call *call, const Pb__Resource *topic);
bool require_group(struct call *call, const Pb__Resource *group);

/* The status of a batch, given that of its earlier entries (NULL: none) and of one more. */
Pb__Status *batch_status(struct call *call, Pb__Status *earlier, Pb__Status *entry);

call_step rpc_query_route, rpc_query_assignment;
call_step rpc_telemetry, rpc_heartbeat, rpc_terminate;
call_step rpc_sync_lite;
call_step rpc_send_message, rpc_recall, rpc_end_transaction;
call_step rpc_receive, rpc_ack, rpc_change_invisible, rpc_dead_letter;

/* Pass a broker's CHECK_TRANSACTION_STATE to the client's Telemetry stream. */
void recover_orphaned_transaction(struct session *session, struct target *target,
                                  const struct command *check);

#endif
