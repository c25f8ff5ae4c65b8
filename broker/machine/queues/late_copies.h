/* Remembers recalled timers, so that apply can reject copies of them that arrive late from a
 * producer's retries. Private to broker/machine; loop thread only. */
#ifndef BROKER_MACHINE_QUEUES_LATE_COPIES_H
#define BROKER_MACHINE_QUEUES_LATE_COPIES_H

#include "broker/machine/machine_internal.h"

/* Bans late copies of the timer that the REVOKE at `position` recalls. Returns the position of the
 * REVOKE that first banned them. */
uint64_t late_copies_ban(struct machine *machine, const struct operation_revoke *revoke,
                         uint64_t position);
void late_copies_foresee_ban(const struct machine *machine, const struct operation_revoke *revoke);
/* Records the born time of a message that was deduplicated as a retry of the timer at `position`.
 * Reads no paged rows. */
void late_copies_note_retry(struct machine *machine, const struct message *message,
                            uint64_t position);

/* True if the message is an earlier attempt to send a timer that has since been recalled. */
bool late_copy_is_recalled(const struct machine *machine, const struct message *message);
/* True if the timer was born before a TIMER_DEL_UNIQKEY cancellation of its key and due time. Which
 * rows it reads does not depend on `due_ms`. */
bool late_copy_is_cancelled(const struct machine *machine, const struct message *message,
                            uint64_t due_ms);

#endif
