/* Judges the progress of connected consumers that have no offsets in the log, because they
 * broadcast or never commit. Such a consumer counts as having read a queue if its long poll waits
 * at the queue's end. Not replicated; meaningful on the leader. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_UNTRACKED_READERS_H
#define BROKER_CORE_CONSUME_UNTRACKED_READERS_H

#include "broker/machine/machine.h"

struct broker;

/* Whether all consumers without stored offsets have read all of `topic`, or of every topic if it is
 * NULL. A new leader returns false for `grace_ms`, to give them time to reconnect. */
bool untracked_readers_finished(const struct broker *broker, const struct topic *topic,
                                uint64_t grace_ms);

/* Call every BROKER_TICK_MS. Updates broker->readers_finished while the broker group is being
 * retired. */
void untracked_readers_tick(struct broker *broker);

#endif
