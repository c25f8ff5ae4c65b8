/* Counts the dead-letter messages that `raftmq dlq` has not replayed or purged. That command
 * commits an offset past those. One beyond the queue's end, as on a standby that lags, counts as
 * the end. Loop thread only. */
#ifndef BROKER_MACHINE_CONSUMERS_UNRESOLVED_LETTERS_H
#define BROKER_MACHINE_CONSUMERS_UNRESOLVED_LETTERS_H

#include "broker/machine/machine.h"

int64_t unresolved_letters(const struct machine *machine, const struct topic *topic);
int64_t unresolved_letters_in(const struct machine *machine, const struct topic *topic,
                              const struct queue *queue);

#endif
