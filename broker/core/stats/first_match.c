#include "broker/core/stats/first_match.h"

#include "broker/core/broker.h"
#include "broker/machine/runs/queue_history.h"
#include "common/base/min_max.h"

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

int64_t tags_first_match(struct machine *machine, const struct tag_filter *tags,
                         const struct queue *queue, int64_t from, int64_t end)
{
    struct index_entry entries[SCAN_STEP];
    uint32_t count = 0;
    int64_t at = from;
    end = i64_min(end, from + SCAN_MAX);
    while (at < end &&
           machine_queue_read(machine, queue, at, (uint32_t)i64_min(SCAN_STEP, end - at), entries,
                              &count) == STATUS_OK &&
           count > 0 && !index_entry_is_gap(&entries[0])) {
        for (uint32_t i = 0; i < count; i++, at++) {
            if (tag_filter_matches(tags, entries[i].tags_hash)) {
                return at;
            }
        }
    }
    return at;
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
    int64_t end = i64_min(queue->offset_next, from + SCAN_MAX);
    int64_t match =
        tags_first_match(broker->machine, &subscription->filter->tags, queue, from, end);
    return match < end && machine_index_status(broker->machine) == STATUS_OK ? match : from;
}
