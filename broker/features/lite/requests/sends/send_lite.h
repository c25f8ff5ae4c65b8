/* Which lite queues a message goes to besides its own queue: its lite topic, or its LMQs.
 * Source: SendMessageProcessor, LmqDispatch. Loop thread only. */
#ifndef BROKER_FEATURES_LITE_REQUESTS_SENDS_SEND_LITE_H
#define BROKER_FEATURES_LITE_REQUESTS_SENDS_SEND_LITE_H

#include "broker/core/broker.h"
#include "common/remoting/send_header.h"

/* Do the properties name any? */
bool send_lite_asked(struct slice properties);

/* Fills topic, names and number of a LITE_MESSAGE, which borrow from the header; names stays empty
 * for an ordinary message. So it does for a delayed one, whose LMQs apply finds in its properties.
 * Errors, with a remark:
 * STATUS_MESSAGE_ILLEGAL, STATUS_TOPIC_UNKNOWN, STATUS_DENIED. */
WARN_UNUSED enum status send_lite_read(struct broker *broker, struct request *request,
                                       const struct send_header *header, bool half, bool delayed,
                                       struct operation_lite *lite);

#endif
