/* The transaction id that gRPC clients see. It locates the half message, so every node accepts it
 * and none has to remember it. Pure. */
#ifndef BROKER_GRPC_FORMAT_TRANSACTION_TOKEN_H
#define BROKER_GRPC_FORMAT_TRANSACTION_TOKEN_H

#include "common/base/arena.h"

struct transaction_token {
    struct slice broker;
    int64_t position;
    int64_t half_offset;
    /* It was handed out by a check. Not every SDK says so when it responds, and such a commit must
     * claim the transaction in the other broker groups. */
    bool from_check;
};

struct slice transaction_token_format(const struct transaction_token *token,
                                      struct slice message_id, struct arena *arena);

/* False if the text is malformed or belongs to another message. Borrows from it. */
bool transaction_token_parse(struct slice text, struct slice message_id,
                             struct transaction_token *token);

#endif
