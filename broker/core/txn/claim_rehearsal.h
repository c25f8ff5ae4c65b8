/* The rehearsal of an operator's commit or resend. It asks the groups that its claim would ask, but
 * only whether they respond, so it does not find a twin. Leader only; loop thread only. */
#ifndef BROKER_CORE_TXN_CLAIM_REHEARSAL_H
#define BROKER_CORE_TXN_CLAIM_REHEARSAL_H

#include "broker/core/channel/request.h"
#include "common/base/name.h"

/* Responds once, as settle_respond() does, maybe before it returns. Copies its arguments. */
void claim_rehearse(struct broker *broker, const struct reply_to *to, const struct name *topic);

/* At the end of each loop iteration: responds for those that have waited as long as a commit. */
void claim_rehearsals_turn(struct broker *broker);

#endif
