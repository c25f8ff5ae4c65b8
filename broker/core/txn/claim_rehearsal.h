/* The dry run of an operator's commit or resend. It contacts the broker groups that a real commit
 * would ask about duplicates, but tests only whether they respond, so it never finds a duplicate.
 * Leader only; loop thread only. */
#ifndef BROKER_CORE_TXN_CLAIM_REHEARSAL_H
#define BROKER_CORE_TXN_CLAIM_REHEARSAL_H

#include "broker/core/channel/request.h"
#include "common/base/name.h"

/* Starts the dry run. It responds once, in the format of settle_respond(), maybe before it returns.
 * Copies its arguments. */
void claim_rehearse(struct broker *broker, const struct reply_to *to, const struct name *topic);

/* Responds to the dry runs that have waited for SETTLE_WAIT_MS, as long as a real commit would.
 * Call it at the end of each loop iteration. */
void claim_rehearsals_turn(struct broker *broker);

#endif
