/* A replica that is behind or has no leader may have missed a change of a user, but must still let
 * operators repair it. So it asks the other members, the record and other broker groups for their
 * copies of a request's user (RAFTMQ_NEWS), and authorizes the request by the merged copy. If none
 * responds in time, its own copy decides. Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_USER_INQUIRY_H
#define BROKER_FEATURES_RECORD_REQUESTS_USER_INQUIRY_H

#include "broker/core/channel/request.h"

/* Dispatches the waiting requests whose user lookups have finished or timed out. Call it also when
 * the broker stops, to reject them. */
void user_inquiries_turn(struct broker *broker);

/* Appends the user's item as this broker group or the record has it. Appends nothing if there is no
 * such item. */
void user_inquiry_respond(const struct broker *broker, struct slice user, struct buf *out);

#endif
