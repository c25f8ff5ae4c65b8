/* Gives a replayed message of a lite topic only to a client that reads that lite topic.
 *
 * It waits in its group's retry topic, where only reading it shows whose it is. A pop by another
 * client releases it with a mark of its lite topic, so it is read in vain once, and follows a
 * change of owner. A consumer of the whole parent topic takes every mark. Loop thread only. */
#ifndef BROKER_CORE_CONSUME_POP_LITE_REPLAY_H
#define BROKER_CORE_CONSUME_POP_LITE_REPLAY_H

#include "broker/core/consume/pop_look.h"
#include "broker/machine/pops.h"

/* Adds the marked messages of a retry queue that are due for this reader to due[0, count), up to
 * max; returns the new count. `origin` is pop_origin() of the parent topic. `reader` may be NULL.
 */
uint32_t lite_replays_due(const struct broker *broker, struct slice group, struct slice topic,
                          int32_t queue_id, uint64_t origin, const struct lite_reader *reader,
                          uint32_t max, struct machine_popped *due, uint32_t count);

/* The mark with which a stored message is to be released; 0 if the reader may have it. */
uint64_t lite_replay_mark(const struct broker *broker, struct slice group,
                          const struct lite_reader *reader, struct slice stored);

#endif
