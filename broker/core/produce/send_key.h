/* The idempotency key of a send (decision 0103): whether the topic takes it, and where. Loop thread
 * only. */
#ifndef BROKER_CORE_PRODUCE_SEND_KEY_H
#define BROKER_CORE_PRODUCE_SEND_KEY_H

#include "broker/core/channel/request.h"
#include "common/remoting/message.h"
#include "common/remoting/send_header.h"

/* Do these properties name a key, even an empty one? Cheap. */
bool send_key_asked(struct slice properties);
/* Why the key that they name cannot be taken, as a static text; or NULL. */
const char *send_key_flaw(struct slice properties);

/* Borrows from `homes`. Stored keys depend on the result, so it must never change. */
struct slice home_of_key(struct slice homes, struct slice key);

/* For a valid send with a key, or a batch with some. STATUS_OK: it is to be stored here, with
 * *stamp. Anything else is the processor's result: STATUS_PENDING if it was passed on.
 * Errors, with a remark: STATUS_NO_PERMISSION  the topic takes no keys;
 *         STATUS_MESSAGE_ILLEGAL  this kind of send cannot have one; those of send_home(). */
WARN_UNUSED enum status send_key_route(struct broker *broker, struct request *request,
                                       const struct send_header *header, bool half, int64_t *stamp);

/* Turns a message into its logged form, which is no larger. If it has a key, it then borrows its
 * properties from `scratch`. */
void send_key_seal(struct message *message, int64_t stamp, struct buf *scratch);

#endif
