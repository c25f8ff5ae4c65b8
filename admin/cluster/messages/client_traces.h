/* Reads the trace records that clients with enableMsgTrace have written about a message. */
#ifndef ADMIN_CLUSTER_MESSAGES_CLIENT_TRACES_H
#define ADMIN_CLUSTER_MESSAGES_CLIENT_TRACES_H

#include "admin/cli.h"
#include "common/base/slice.h"

#include <jansson.h>

/* Appends {eventTime, event, group, detail} to `events` for each record in a trace message's body
 * that is about this message id. Pure. */
void client_traces_parse(struct slice body, const char *id, int64_t fallback_ms, json_t *events);

/* Searches the trace topic, and appends to `events` each client event of this message id. Errors:
 * CLI_NOT_FOUND if the cluster has no trace topic; others as reported. */
enum cli_exit client_traces_find(struct cli *cli, const char *id, json_t *events);

#endif
