/* Forwards an event in a transaction, as a Java application does: it copies the event's body and
 * properties, so its message id too, and adds a property. libraftmq gives each message a new id, so
 * this sends the requests itself. Blocks; any thread. */
#ifndef DEPLOY_BANK_FORWARD_H
#define DEPLOY_BANK_FORWARD_H

#include "client/include/raftmq.h"

#include <stdbool.h>

#define PAYER_GROUP "bank-payer"

/* The event to forward. All strings are borrowed. */
struct forwarded {
    const char *topic;
    const char *event_id;
    const char *body;
    const char *transfer; /* The transfer's id, which is added as a property and as the key. */
};

/* Sends the half message to the broker group that `turn` selects, and returns false if that is not
 * acknowledged. Otherwise `execute` has run the local transaction; a decision that is lost is left
 * to a check-back. */
bool forward_in_transaction(struct raftmq_client *client, const struct forwarded *message,
                            size_t turn, enum raftmq_transaction (*execute)(void *context),
                            void *context);

/* The id of the transfer that a message of the bank belongs to, borrowed from the message. */
const char *transfer_of(const struct raftmq_received *message);

#endif
