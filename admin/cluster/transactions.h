/* Reading and deciding the transactions of a broker group. A transaction is the broker's object
 * with "broker", "id" (BROKER:POSITION), "age" and "next". Failures are reported. */
#ifndef ADMIN_CLUSTER_TRANSACTIONS_H
#define ADMIN_CLUSTER_TRANSACTIONS_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

/* NULL and 0: any. */
struct txn_selection {
    const char *state; /* Required. */
    const char *producer_group;
    const char *topic;
    const char *key; /* One of its message's keys, its message id, or its transaction id. */
    int64_t before_ms;
    int64_t max;
};

/* Append the selected ones, oldest first. */
enum cli_exit txn_list(struct cli *cli, const struct broker_data *broker,
                       const struct txn_selection *selection, json_t *rows);
/* *transaction is new, or NULL after a failure. */
enum cli_exit txn_read(struct cli *cli, const struct broker_data *broker, int64_t position,
                       json_t **transaction);
/* `action` is commit, rollback, recheck, resend or dismiss. *outcome is new, or NULL after a
 * failure; its "result" says what happened. */
enum cli_exit txn_decide(struct cli *cli, const struct broker_data *broker, int64_t position,
                         const char *action, bool force, json_t **outcome);

#endif
