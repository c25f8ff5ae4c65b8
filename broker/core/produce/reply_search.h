/* Request-reply: finds the client that awaits a reply in the other broker groups. That client
 * connects only to the groups of the topics that it sends to, but the reply topic is on all groups,
 * and an asynchronous reply is sent only once. Loop thread only. */
#ifndef BROKER_CORE_PRODUCE_REPLY_SEARCH_H
#define BROKER_CORE_PRODUCE_REPLY_SEARCH_H

#include "broker/core/channel/request.h"

/* Counts the searches under way. Valid when zeroed. Needs no closing, because all searches end when
 * the broker's requests to other servers do. */
struct reply_searches {
    size_t count;
    size_t size; /* The bytes of the replies that the searches hold. */
};

/* Asks all other broker groups for the client, and passes a copy of the reply, whose header must be
 * valid, to the first that has it. Leader only. Returns STATUS_PENDING.
 * Errors, with a remark: STATUS_OVERLOADED. */
enum status reply_search(struct broker *broker, struct request *request, struct slice client);

/* Names a connection after the client id in a message that asks for a reply. Such a message may
 * arrive before its sender's first heartbeat. */
void reply_note_asker(struct broker *broker, struct channel *channel, struct slice properties);

#endif
