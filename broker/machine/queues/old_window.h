/* After an upgrade to feature level 4, a broker group still has its old deduplication window for a
 * while, whose entries lack a digest (decision 0016). The broker must then compare a message with
 * the stored one itself. Reads no paged rows; nothing fails; loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_OLD_WINDOW_H
#define BROKER_MACHINE_QUEUES_OLD_WINDOW_H

#include "broker/machine/machine.h"
#include "common/remoting/message.h"

bool machine_old_window_lasts(const struct machine *machine);
/* True if the old window has the message's key, but only a comparison with the stored message can
 * show whether this is a repeat. *first is then the result to return for a repeat. */
bool machine_old_window_doubts(const struct machine *machine, const struct message *message,
                               struct operation_result *first);
/* True if machine_old_window_doubts() holds for any of these stored messages. */
bool machine_old_window_doubts_any(const struct machine *machine, struct slice messages);

#endif
