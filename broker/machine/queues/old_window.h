/* What a group at feature level 4 still has of the earlier window, whose entries lack a digest
 * (decision 0016). Reads no row; nothing fails; loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_OLD_WINDOW_H
#define BROKER_MACHINE_QUEUES_OLD_WINDOW_H

#include "broker/machine/machine.h"
#include "common/remoting/message.h"

bool machine_old_window_lasts(const struct machine *machine);
/* True if it has the message's key, but only the stored message can show whether this one is a
 * repeat. *first is then the result for a repeat. */
bool machine_old_window_doubts(const struct machine *machine, const struct message *message,
                               struct operation_result *first);
/* Is that so of any of these stored messages? */
bool machine_old_window_doubts_any(const struct machine *machine, struct slice messages);

#endif
