/* Finds the client that awaits a reply. It connects only to the broker groups of the topics that it
 * sends to, but the reply topic is on all of them, and an asynchronous reply is sent only once.
 * Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_REPLY_SEARCH_H
#define BROKER_CORE_PRODUCE_REPLY_SEARCH_H

#include "broker/core/channel/request.h"

/* Zeroed, it is empty and valid. All have ended with the broker's requests to other servers. */
struct reply_searches {
    size_t count;
    size_t size; /* Bytes of their replies. */
};

/* Asks all other broker groups for the client, and passes a copy of the reply, whose header must be
 * valid, to the first that has it. Leader only. Returns STATUS_PENDING.
 * Errors, with a remark: STATUS_OVERLOADED. */
enum status reply_search(struct broker *broker, struct request *request, struct slice client);

/* A message may be a request that arrives before its sender's first heartbeat. */
void reply_note_asker(struct broker *broker, struct channel *channel, struct slice properties);

#endif
