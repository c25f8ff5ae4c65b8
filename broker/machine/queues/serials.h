/* What processors may ask of the senders' state (senders.h). Loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_SERIALS_H
#define BROKER_MACHINE_QUEUES_SERIALS_H

#include "broker/machine/machine.h"

/* Whether it has a result, so that an operation under it would store nothing. */
bool machine_serial_is_used(const struct machine *machine, const struct serial *serial);
/* Whether a repeat of that age might get no result now, as right after the upgrade. */
bool machine_is_blind_to_repeat(const struct machine *machine, uint32_t age_ms);

#endif
