/* What request processors may ask about the stored results of numbered operations (senders.h). Loop
 * thread only. */
#ifndef BROKER_MACHINE_QUEUES_SERIALS_H
#define BROKER_MACHINE_QUEUES_SERIALS_H

#include "broker/machine/machine.h"

/* True if this serial already has a result, so that an operation with it would store nothing. */
bool machine_serial_is_used(const struct machine *machine, const struct serial *serial);
/* True if the group might be unable to tell the outcome of a repeat whose first attempt is `age_ms`
 * old, as happens right after an upgrade. */
bool machine_is_blind_to_repeat(const struct machine *machine, uint32_t age_ms);

#endif
