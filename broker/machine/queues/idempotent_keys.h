/* The idempotency keys that a topic has stored in this broker group (decision 0103). Loop thread
 * only.
 *
 * A hash of the key picks one of the topic's "homes", a list of broker groups. A logged message has
 * no queue offset yet, so if it has a key, that field holds a stamp of the list that chose this
 * group. Apply rejects the message if the list has changed since. */
#ifndef BROKER_MACHINE_QUEUES_IDEMPOTENT_KEYS_H
#define BROKER_MACHINE_QUEUES_IDEMPOTENT_KEYS_H

#include "broker/machine/machine.h"

/* Returns the stamp of a topic's list of home broker groups, which is never 0. */
int64_t homes_stamp(struct slice homes);

/* Returns the log time at which the topic's last idempotency key expires in this broker group, or 0
 * if it has none. Reads no paged rows. */
uint64_t machine_keys_until_ms(const struct machine *machine, const struct topic *topic);

#endif
