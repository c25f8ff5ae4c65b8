/* Consumer groups whose running members may hold offsets of a topic that was deleted.
 *
 * A pulling consumer keeps its offset in memory, and would skip that many messages of a new topic
 * of the same name. Until such a group has an offset in a queue again, its pulls are sent to offset
 * 0 and its other commits are ignored. Every replica learns this by itself and keeps it only in
 * memory. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_STALE_OFFSETS_H
#define BROKER_CORE_CONSUME_STALE_OFFSETS_H

#include "broker/machine/machine.h"

struct broker;

/* A zeroed one is empty. */
struct stale_offsets {
    struct map marks;
};

void stale_offsets_close(struct stale_offsets *stale);

/* A member of the group has pulled beyond offset 0 in a topic that is gone, or about to go. */
void stale_offsets_note(struct broker *broker, struct slice group, struct slice topic);

/* Within apply. A deletion marks the connected groups that have offsets in the topic, or push
 * consumers that subscribe to it. */
void stale_offsets_on_topic_changed(struct broker *broker, const struct topic *topic, bool deleted);

/* Whether the group must begin this queue at offset 0. */
bool stale_offsets_suspected(const struct broker *broker, struct slice group, struct slice topic,
                             int32_t queue_id);

#endif
