#include "broker/core/stats/outcomes.h"

#include "broker/core/broker.h"
#include "broker/core/stats/delivered.h"
#include "broker/core/stats/meters.h"
#include "common/base/min_max.h"

static void count(struct broker *broker, enum rate_kind kind, struct slice group,
                  struct slice topic, uint64_t messages)
{
    uint8_t key[DELIVERED_KEY_MAX];
    rates_add(&broker->rates, kind, delivered_key(group, topic, key), messages);
    if (broker->traffic.meters != NULL) {
        meters_count_outcome(broker->traffic.meters, group, topic,
                             kind == RATE_GROUP_FAILED ? METERED_FAILED : METERED_FINISHED,
                             messages);
    }
}

/* A correct listener may put a message off twice. After a long delay, a third failure would come
 * too late to tell. */
static void count_failure(struct broker *broker, struct slice group, struct slice topic,
                          int64_t failures, uint64_t delay_ms)
{
    enum { PUT_OFF_MAX = 2, PUT_OFF_MAX_MS = 120 * 1000 };
    uint8_t key[DELIVERED_KEY_MAX];
    count(broker, RATE_GROUP_FAILED, group, topic, 1);
    if (failures > PUT_OFF_MAX || delay_ms > PUT_OFF_MAX_MS) {
        rates_add(&broker->rates, RATE_GROUP_FAILED_AGAIN, delivered_key(group, topic, key), 1);
    }
}

/* A consumer commits or acknowledges what it has sent back, too. */
static void count_passed(struct broker *broker, struct slice group, const struct topic *topic,
                         uint64_t messages)
{
    uint64_t *sent_back = &traffic_progress(&broker->traffic, group, &topic->queues[0])->sent_back;
    uint64_t failed = u64_min(*sent_back, messages);
    *sent_back -= failed;
    if (messages > failed) {
        count(broker, RATE_GROUP_FINISHED, group, name_slice(&topic->name), messages - failed);
    }
}

/* Removes the given messages below an offset, as if they were evenly spread, and counts them. */
static uint64_t take_given(struct queue_progress *seen, int64_t below)
{
    if (seen->given == 0 || below <= seen->given_first) {
        return 0;
    }
    double share =
        (double)(below - seen->given_first) / (double)(seen->given_end - seen->given_first);
    uint64_t taken =
        below >= seen->given_end ? seen->given : (uint64_t)(share * (double)seen->given);
    seen->given -= taken;
    seen->given_first = below;
    return taken;
}

void outcomes_on_committed(void *context, struct slice group, const struct queue *queue,
                           int64_t from, int64_t to)
{
    struct broker *broker = context;
    if (!broker_leads(broker)) {
        return;
    }
    struct queue_progress *seen = traffic_progress(&broker->traffic, group, queue);
    uint64_t given = take_given(seen, to);
    int64_t passed = i64_min(to, queue->offset_next) - i64_max(from, queue->offset_first);
    // What a filter has dropped is known only if the group has pulled here.
    bool skips = from < 0 || (seen->filtered && seen->pulled >= to);
    count_passed(broker, group, queue->topic, skips ? given : (uint64_t)i64_max(passed, 0));
}

static const struct topic *counted_topic(const struct broker *broker, struct slice name)
{
    const struct topic *topic =
        broker_leads(broker) ? machine_topic_find(broker->machine, name) : NULL;
    return topic != NULL && topic->queue_count > 0 ? topic : NULL;
}

void outcomes_on_acknowledged(void *context, struct slice group, struct slice topic, uint64_t count)
{
    const struct topic *found = counted_topic(context, topic);
    if (found != NULL && group.size <= NAME_MAX_SIZE) {
        count_passed(context, group, found, count);
    }
}

void outcomes_on_sent_back(struct broker *broker, struct slice group, struct slice stored,
                           struct slice origin, int64_t failures, uint64_t delay_ms)
{
    const struct topic *topic = counted_topic(broker, stored);
    if (topic != NULL) {
        traffic_progress(&broker->traffic, group, &topic->queues[0])->sent_back++;
        count_failure(broker, group, counted_topic(broker, origin) != NULL ? origin : stored,
                      failures, delay_ms);
    }
}

void outcomes_on_popped_again(struct broker *broker, struct slice group, struct slice topic,
                              uint64_t last_pop_ms, int64_t failures)
{
    struct client_group *members = channels_group(&broker->channels, MEMBER_CONSUMER, group);
    if (members == NULL) {
        return;
    }
    if (members->steady_ms == 0) {
        members->steady_ms = broker_now_ms(broker);
    }
    if (last_pop_ms >= members->steady_ms) {
        count_failure(broker, group, topic, failures, 0);
    }
}

struct outcomes outcomes_of(const struct broker *broker, struct slice group, struct slice topic)
{
    uint8_t bytes[DELIVERED_KEY_MAX];
    struct slice key = delivered_key(group, topic, bytes);
    struct rate_view delivered;
    struct rate_view finished;
    struct rate_view failed;
    struct rate_view again;
    // Each gives zeros if nothing was counted.
    (void)rates_find(&broker->rates, RATE_GROUP_GET_NUMS, key, &delivered);
    (void)rates_find(&broker->rates, RATE_GROUP_FAILED, key, &failed);
    (void)rates_find(&broker->rates, RATE_GROUP_FAILED_AGAIN, key, &again);
    bool known = rates_find(&broker->rates, RATE_GROUP_FINISHED, key, &finished) ||
                 broker->rates.by_key.count < RATES_MAX;
    return (struct outcomes){known, delivered.minute, finished.minute, failed.minute,
                             again.minute.sum};
}
