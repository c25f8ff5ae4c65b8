/* The header fields that REGISTER_BROKER and UNREGISTER_BROKER share. Loop thread only. */
#ifndef BROKER_HOST_LINKS_REGISTRATION_IDENTITY_H
#define BROKER_HOST_LINKS_REGISTRATION_IDENTITY_H

#include "broker/core/broker.h"

/* Adds the fields that identify the broker; the second is brokerAddr. They borrow from `texts`,
 * which has space for two more numbers afterwards. */
void registration_add_identity(const struct broker *broker, struct command *command,
                               uint64_t broker_id, struct buf *texts);

#endif
