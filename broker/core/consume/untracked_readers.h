/* Connected consumers whose progress the log does not have, because they broadcast or never commit.
 * Such a consumer has read a queue if its pull is parked there. Soft state; meaningful on the
 * leader. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_UNTRACKED_READERS_H
#define BROKER_CORE_CONSUME_UNTRACKED_READERS_H

#include "broker/machine/machine.h"

struct broker;

/* Have they all read all of the topic (NULL: of every topic)? A new leader gives them `grace_ms` to
 * find it before it believes so. */
bool untracked_readers_finished(const struct broker *broker, const struct topic *topic,
                                uint64_t grace_ms);

/* Every BROKER_TICK_MS: keeps broker->readers_finished for a retirement. */
void untracked_readers_tick(struct broker *broker);

#endif
