#include "broker/core/stats/first_match.h"

#include "broker/core/broker.h"
#include "broker/machine/runs/queue_history.h"

enum { SCAN_STEP = 256, SCAN_MAX = 4096 };

/* The group's subscription is that of its last heartbeat, which may not be the holder's. */
static bool agree(const struct client_group *members)
{
    uint64_t filters = client_group_member(members, 0)->habits.filters;
    for (size_t i = 1; i < members->member_count; i++) {
        if (client_group_member(members, i)->habits.filters != filters) {
            return false;
        }
    }
    return true;
}

int64_t first_match(struct broker *broker, struct slice group, const struct queue *queue,
                    int64_t from)
{
    const struct client_group *members = channels_group(&broker->channels, MEMBER_CONSUMER, group);
    const struct subscription *subscription =
        members == NULL ? NULL
                        : client_group_subscription(members, name_slice(&queue->topic->name));
    if (subscription == NULL || subscription->filter == NULL || subscription->filter->tags.all ||
        !agree(members)) {
        return from;
    }
    struct index_entry entries[SCAN_STEP];
    uint32_t count = 0;
    for (int64_t at = from; at < queue->offset_next && at - from < SCAN_MAX; at += count) {
        if (machine_queue_read(broker->machine, queue, at, SCAN_STEP, entries, &count) !=
                STATUS_OK ||
            count == 0 || index_entry_is_gap(&entries[0])) {
            break;
        }
        for (uint32_t i = 0; i < count; i++) {
            if (tag_filter_matches(&subscription->filter->tags, entries[i].tags_hash)) {
                return at + i;
            }
        }
    }
    return from;
}
