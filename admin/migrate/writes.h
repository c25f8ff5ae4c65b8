/* Shows and changes whether producers write to the Apache or the raftmq cluster, through the write
 * bit of Apache's brokerPermission and of raftmq's routePermission. Failures are reported to the
 * operator. */
#ifndef ADMIN_MIGRATE_WRITES_H
#define ADMIN_MIGRATE_WRITES_H

#include "admin/migrate/sides.h"

/* True if routes show the broker as writable. Needs SURVEY_CONFIG. */
bool survey_takes_writes(const struct survey *survey);

/* Appends {broker, side, address, permission, writable} for each raftmq group and for each Apache
 * server. Apache's replicas are listed too, because one that becomes master brings its own
 * permission. */
enum cli_exit writes_list(struct cli *cli, struct side *side, const char *name, json_t *rows);

/* True if a row from writes_list() belongs to the cluster `name` and differs from `writable`. */
bool writes_differ(const json_t *rows, const char *name, bool writable);

/* Makes the servers of the cluster `name` writable or read-only, and updates their rows from
 * writes_list(). */
enum cli_exit writes_set(struct cli *cli, struct side *side, const char *name, bool writable,
                         json_t *rows);

#endif
