#include "broker/core/channel/member_habits.h"

#include "broker/core/channel/message_filter.h"
#include "common/base/map.h"
#include "common/remoting/body_heartbeat.h"
#include "common/remoting/names.h"

static uint64_t digest_of_filter(const struct subscription_data *subscription)
{
    struct tag_filter filter;
    if (!expression_is_tags(subscription->expression_type) ||
        tag_filter_parse(subscription->expression, &filter) != STATUS_OK) {
        return map_hash(subscription->expression);
    }
    uint64_t digest = 0;
    for (uint32_t i = 0; i < filter.count; i++) {
        digest += map_hash(filter.tags[i]);
    }
    tag_filter_close(&filter);
    return digest;
}

void member_habits_update(struct member_habits *habits, const struct consumer_data *data,
                          bool has_subscriptions, uint64_t now_ms)
{
    struct member_habits next = *habits;
    next.mode = data->message_model == MODEL_BROADCASTING ? CONSUMES_BY_BROADCAST
                : data->consume_type == CONSUME_POP       ? CONSUMES_BY_POP
                : data->consume_type == CONSUME_ACTIVELY  ? CONSUMES_BY_PULL
                                                          : CONSUMES_BY_PUSH;
    if (has_subscriptions) {
        next.topics = next.filters = 0;
    }
    for (size_t i = 0; has_subscriptions && i < data->subscription_count; i++) {
        const struct subscription_data *subscription = &data->subscriptions[i];
        if (!topic_is_retry(subscription->topic)) {
            const uint64_t both[] = {map_hash(subscription->topic), digest_of_filter(subscription)};
            next.topics += both[0];
            next.filters += map_hash(slice_of(both, sizeof both));
        }
    }
    if (habits->changed_ms == 0 || next.mode != habits->mode || next.filters != habits->filters) {
        next.changed_ms = now_ms;
    }
    *habits = next;
}
