/* The table of the gRPC methods of MessagingService, and the checks that precede every call. The
 * methods themselves are in rpc_*.c; each runs as a chain of steps (transport/call.h) that sends
 * remoting requests. Gateway thread. */
#ifndef BROKER_GRPC_METHODS_METHODS_H
#define BROKER_GRPC_METHODS_METHODS_H

#include "broker/grpc/transport/call.h"

/* Looks a method up by its HTTP path. Returns NULL if the method is not implemented. */
const struct method *method_find(struct slice path);
/* Returns the table of all implemented methods. */
const struct method *method_table(size_t *count);
/* Identify and authenticate the client, then run call->method. */
void method_run(struct call *call);
/* Add a call that has ended to the gateway's statistics. */
void method_count(const struct call *call, enum call_result result);
void method_count_error(const struct call *call, const char *reason, enum rejection_weight weight,
                        struct slice text);

/* If the name is invalid, fail the call and return false. */
bool require_topic(struct call *call, const Pb__Resource *topic);
bool require_group(struct call *call, const Pb__Resource *group);

/* Combines the statuses of a batch's entries. `earlier` is the status of the entries so far, or
 * NULL for the first entry. */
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
