/* How an error reaches a stock client that would take it for a result. Whoever responds to the
 * client itself applies this, so replicas and agents still hear each other's errors. Pure. */
#ifndef COMMON_REMOTING_ERROR_FORM_H
#define COMMON_REMOTING_ERROR_FORM_H

#include "common/remoting/command.h"

/* In the error of a send-back: the message does not exist, and never will. */
#define FIELD_NO_MESSAGE "raftmqNoMessage"

enum error_form {
    ERROR_PLAIN,
    /* The client repeats the request after its timeout, unless FIELD_NO_MESSAGE says that this
     * could never help. */
    ERROR_WITHHELD,
    ERROR_WITHHELD_IF_BRIEF, /* The same, but only an error that passes by itself. */
    ERROR_WITHHELD_BUT_NONE, /* The same, but QUERY_NOT_FOUND is a result. */
    ERROR_AS_OFFSET,         /* The client asks again at its next rebalance. */
};

enum error_form error_form_of(const struct command *request);

/* Rewrites a response if it is an error. Returns false if it must not be sent. */
bool error_form_apply(enum error_form form, struct command *response);

/* Whether the sender of a commit or an unlock ignores its result. Go and Node.js do, but set no
 * one-way flag. */
bool commit_is_one_way(const struct command *request);

#endif
