/* A rehearsal is a dry run: a change that the leader authorizes, checks and plans as usual, but
 * does not propose. It is sent under its own request code, so that a broker which does not know
 * rehearsals rejects it instead of making the change. Pure; any thread. */
#ifndef COMMON_REMOTING_CLUSTER_REHEARSAL_H
#define COMMON_REMOTING_CLUSTER_REHEARSAL_H

#include "common/remoting/command.h"

/* The request code of the rehearsed change, in decimal. */
#define FIELD_REHEARSE "rmqRehearse"

bool request_can_be_rehearsed(int32_t code);

/* Replaces the code of a RAFTMQ_REHEARSE request by that of the change that it names. Returns false
 * and changes nothing if it names no request that can be rehearsed. */
bool rehearsal_unwrap(struct command *command);

/* True for a request that rehearsal_unwrap() has unwrapped. Code that forwards such a request must
 * restore the code RAFTMQ_REHEARSE. */
bool command_is_rehearsal(const struct command *command);

#endif
