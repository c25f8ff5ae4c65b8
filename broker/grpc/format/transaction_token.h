/* The transaction id that gRPC clients see. It locates the half message, so every node accepts it
 * and none has to remember it. Pure. */
#ifndef BROKER_GRPC_FORMAT_TRANSACTION_TOKEN_H
#define BROKER_GRPC_FORMAT_TRANSACTION_TOKEN_H

#include "common/base/arena.h"

struct transaction_token {
    struct slice broker;
    int64_t position;
    int64_t half_offset;
    /* The id was handed out by a check-back, so its commit must claim the transaction in the other
     * broker groups. The id records this because not every SDK says so in its response. */
    bool from_check;
};

struct slice transaction_token_format(const struct transaction_token *token,
                                      struct slice message_id, struct arena *arena);

/* Returns false if the text is malformed or belongs to another message. *token borrows from
 * `text`. */
bool transaction_token_parse(struct slice text, struct slice message_id,
                             struct transaction_token *token);

#endif
