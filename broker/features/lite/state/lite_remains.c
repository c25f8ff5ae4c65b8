/* Counts the messages in lite topics and LMQs that a deletion would lose (remains.h). */
#include "broker/features/lite/state/lite_life.h"
#include "broker/features/lite/state/lmq_feeds.h"
#include "broker/machine/machine_internal.h"
#include "broker/machine/metadata/remains.h"

/* Counts every retained entry of a lite topic as unconsumed, because no total of the consumer
 * groups' progress is stored. */
void lite_remains(const struct machine *machine, struct remains_scan *scan,
                  const struct topic *topic)
{
    MAP_FOREACH(node, lite_spaces(machine))
    {
        const struct lite_space *space = CONTAINER_OF(node, struct lite_space, node);
        const struct topic *parent = topic_find(machine, name_slice(&space->topic));
        if (remains_lacks(scan, topic, parent)) {
            scan->found.unconsumed += space->entries;
        }
    }
}

void lmq_remains(const struct machine *machine, struct remains_scan *scan,
                 const struct topic *topic)
{
    const struct lite_space *space = lite_space_find(machine, slice_text(""));
    uint64_t without_feed = space == NULL ? 0 : space->entries;
    MAP_FOREACH(node, lmq_feeds(machine))
    {
        const struct lmq_feed *feed = CONTAINER_OF(node, struct lmq_feed, node);
        const struct topic *feeder = topic_by_id(machine, feed->topic_id);
        ASSERT(feed->entries <= without_feed);
        without_feed -= feed->entries;
        // Skip a topic whose messages are all deleted. Its LMQ entries may remain behind another
        // topic's retained entries.
        if (remains_lacks(scan, topic, feeder) && feed->last_position >= topic_horizon(feeder)) {
            scan->found.unconsumed += feed->entries;
        }
    }
    if (without_feed > 0 &&
        (topic == NULL ? !machine_has(machine, CAPABILITY_LMQ_RETENTION) ||
                             topics_lmq_horizon(machine) != UINT64_MAX
                       : remains_lacks(scan, topic, topic) && topic_fed_lmqs(topic))) {
        scan->found.unconsumed += without_feed;
    }
}
