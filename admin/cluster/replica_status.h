/* What each replica of each broker group says of itself (REQUEST_RAFTMQ_STATUS). */
#ifndef ADMIN_CLUSTER_REPLICA_STATUS_H
#define ADMIN_CLUSTER_REPLICA_STATUS_H

#include "admin/cluster/brokers.h"
#include "common/base/cluster/health.h"

#include <jansson.h>

/* Ask every replica of a group: those that the nameserver lists, and those that any of them names
 * as a member. A new object:
 *
 *   group, cluster, leader (address or absent), term, health, healthy,
 *   replicas: [{group, memberId, address, role, term, commit, applied, last, lag, clients, version,
 *               health, askedTime}], each with the replica's whole answer as "status". One that
 *               waits for the other members before it opens has "starting" instead, and one
 *               that does not respond has "error" and "errorKind" (cli_failure_kind())
 *
 * health is "ok" or what is wrong. lag: entries behind the leader's last. */
json_t *group_status(struct cli *cli, const struct broker_data *group);

/* group_status() of the group that has a replica at this address. The cluster's name is taken from
 * `sibling`, which may be NULL. */
json_t *group_status_at(struct cli *cli, const char *name, const json_t *sibling,
                        const char *address);

/* Renews the "status" of a row, if its replica still responds. */
void replica_ask_again(struct cli *cli, json_t *row);

/* Asks the replica of a row again, and leaves the row as it is. Any response counts. */
bool replica_responds(struct cli *cli, const json_t *row);

/* The "status" or the "starting" of a row, borrowed; NULL if it has neither. */
const json_t *replica_report(const json_t *row);

/* group_status() of all groups, or of the one that a --broker option names, in a new array by name.
 * With all come those of which nothing is up, as unhealthy and without replicas: the nameserver
 * forgets them, but the others are configured with them. So do those whose name another broker
 * has, beside that broker. */
json_t *groups_status(struct cli *cli, const struct brokers *brokers, const char *broker);

struct node_trouble {
    const char *health;
    char cause[RAFTMQ_REMARK_SIZE + 4]; /* " (the error of the call)", or empty after a response. */
};

/* group_status() of the groups of the node that has a replica at this address, without a
 * nameserver. NULL if that replica gives no status; *trouble then says why. */
json_t *node_groups_status(struct cli *cli, const char *address, struct node_trouble *trouble);

/* "ok", or what a leader's status says is wrong with its archive. The group serves regardless. */
const char *archive_health(const json_t *status);

/* Of a group or of a replica's row. */
bool status_is_denied(const json_t *status);
/* Reports, and returns `code`, if no replica gave its status because access was denied. */
enum cli_exit groups_check_access(struct cli *cli, const json_t *groups, enum cli_exit code);

/* One replica's row for each node that responded, in a new array by id. */
json_t *nodes_of_groups(const json_t *groups);

/* The leader's row in a group_status(), borrowed; NULL if there is none. */
const json_t *group_leader_row(const json_t *group);

/* Of a group or a replica; HEALTH_OTHER for NULL. */
enum health row_health(const json_t *row);

/* A replica counts as alive if a peer heard from it within this time, which is several heartbeats.
 */
enum { HEARD_MS = 1500 };

/* Is the replica of this row too far behind its leader? */
bool replica_lags(const json_t *row);

/* Replace this member of each row by its health_text(). For tables only. */
void health_reword(json_t *rows, const char *key);

#endif
