/* Resolves every name of a message or transaction:
 *
 *     broker-b:7:1, Payments/broker-b/7@1   a place in a queue
 *     broker-b:22912                        a position in a broker group's log
 *     32 hex digits                         an offset message id
 *     any other word                        a message id, a transaction id or a key
 *
 * Failures are reported, unless cli->err is NULL. Threads may call these functions at the same time
 * if each has its own copy of struct cli, made by cli_quiet(). */
#ifndef ADMIN_CLUSTER_MESSAGES_MESSAGE_NAME_H
#define ADMIN_CLUSTER_MESSAGES_MESSAGE_NAME_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

/* True if the text has the form of a place, a position or an offset id, and so is probably no key
 * or message id. Some keys and message ids have such a form too, so look for those as well. */
bool message_name_is_place(const char *text);

/* Finds the message that a place, a position or an offset id means, even if it is a half message or
 * delayed. Sets *row to a new row as in lookup.h, or to NULL after a failure. `topic` may be NULL,
 * except with BROKER:QUEUE:OFFSET. Returns CLI_NOT_FOUND if there is no such message, and
 * CLI_UNREACHABLE if its broker group does not respond. */
enum cli_exit message_at_name(struct cli *cli, const char *topic, const char *text, json_t **row);

#endif
