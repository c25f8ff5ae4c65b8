/* How far each consumer group is with one message: facts from its broker group, and what follows
 * from them. An offset alone proves little, so a state says what it leaves open. */
#ifndef ADMIN_CLUSTER_CONSUMER_STATES_H
#define ADMIN_CLUSTER_CONSUMER_STATES_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

enum { CONSUMER_GROUPS_MAX = 100 };

/* *facts is a new object as from REQUEST_RAFTMQ_MESSAGE_STATE, or NULL after a failure. Other
 * brokers give fewer facts, and each group then has `basic`. `message` is a row of lookup.h. */
enum cli_exit consumer_facts_read(struct cli *cli, const struct broker_data *broker,
                                  const json_t *message, json_t **facts);

struct consumer_state {
    const char *name;
    char detail[400];
};

/* `group` is one of the facts' groups; `failed`: it has a retry or dead letter of the message. */
struct consumer_state consumer_state_of(const json_t *group, const json_t *message, bool failed);

#endif
