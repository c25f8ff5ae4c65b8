/* Tells how far each consumer group has got with one message, from facts that the message's broker
 * group reports. A committed offset does not prove consumption, so each state also says what
 * remains unknown. */
#ifndef ADMIN_CLUSTER_MESSAGES_CONSUMER_STATES_H
#define ADMIN_CLUSTER_MESSAGES_CONSUMER_STATES_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

enum { CONSUMER_GROUPS_MAX = 100 };

/* Sets *facts to a new object in the format of REQUEST_RAFTMQ_MESSAGE_STATE, or to NULL after a
 * failure. Brokers without that request give fewer facts, and each consumer group is then marked
 * `basic`. `message` is a row from lookup.h. */
enum cli_exit consumer_facts_read(struct cli *cli, const struct broker_data *broker,
                                  const json_t *message, json_t **facts);

struct consumer_state {
    const char *name;
    char detail[400];
};

/* `group` is one of the consumer groups from consumer_facts_read(). `failed` says that this group
 * has a retry or a dead-letter message for the message. */
struct consumer_state consumer_state_of(const json_t *group, const json_t *message, bool failed);

#endif
