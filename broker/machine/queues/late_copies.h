/* Recalled timers whose copies may still arrive. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_LATE_COPIES_H
#define BROKER_MACHINE_QUEUES_LATE_COPIES_H

#include "broker/machine/machine_internal.h"

/* Notes the recall by the operation at `position`. Returns where it was first noted. */
uint64_t late_copies_ban(struct machine *machine, const struct operation_revoke *revoke,
                         uint64_t position);
void late_copies_foresee_ban(const struct machine *machine, const struct operation_revoke *revoke);
/* A window took this message for the timer at `position`. Reads nothing. */
void late_copies_note_retry(struct machine *machine, const struct message *message,
                            uint64_t position);

/* Is this an earlier attempt to send a timer that has been recalled? */
bool late_copy_is_recalled(const struct machine *machine, const struct message *message);
/* Was this timer born before its cancellation? The rows that it reads do not depend on due_ms. */
bool late_copy_is_cancelled(const struct machine *machine, const struct message *message,
                            uint64_t due_ms);

#endif
