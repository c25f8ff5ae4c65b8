/* The keys that an idempotent topic has stored in this group (decision 0103). Loop thread only.
 *
 * A logged message has no queue offset yet. If its producer gave a key, that field holds a stamp of
 * the homes by which this group was chosen, so apply can reject a choice that is out of date. */
#ifndef BROKER_MACHINE_QUEUES_IDEMPOTENT_KEYS_H
#define BROKER_MACHINE_QUEUES_IDEMPOTENT_KEYS_H

#include "broker/machine/machine.h"

/* Never 0. */
int64_t homes_stamp(struct slice homes);

/* The log time at which the topic's last key expires here; 0 if it has none. Reads no row. */
uint64_t machine_keys_until_ms(const struct machine *machine, const struct topic *topic);

#endif
