/* Names the consumers that a backward reset may stall; see "The end of a replay" in
 * docs/reference/offsets.md. */
#ifndef ADMIN_CLUSTER_MESSAGES_STALLING_CONSUMERS_H
#define ADMIN_CLUSTER_MESSAGES_STALLING_CONSUMERS_H

#include "admin/cluster/brokers.h"

/* Writes a note to cli->err and returns true if such consumers of `group` are connected to this
 * broker group. Says nothing if it cannot list them, since a reset needs no right to do so. */
bool stalling_consumers_warn(const struct cli *cli, const struct broker_data *broker,
                             const char *group);

#endif
