/* A rehearsal is a change that the leader authorizes, checks and plans as usual, but does not
 * propose. It travels under a code of its own, so that a broker which does not know rehearsals
 * rejects it instead of making the change. Pure; any thread. */
#ifndef COMMON_REMOTING_CLUSTER_REHEARSAL_H
#define COMMON_REMOTING_CLUSTER_REHEARSAL_H

#include "common/remoting/command.h"

/* The code of the change, in decimal. */
#define FIELD_REHEARSE "rmqRehearse"

bool request_can_be_rehearsed(int32_t code);

/* Give a RAFTMQ_REHEARSE the code of its change. False, and nothing changes, if it names none that
 * can be rehearsed. */
bool rehearsal_unwrap(struct command *command);

/* Of an unwrapped request. Whoever sends one on must restore the code RAFTMQ_REHEARSE. */
bool command_is_rehearsal(const struct command *command);

#endif
