#include "broker/core/channel/churn.h"

#include "broker/core/broker.h"
#include "common/remoting/names.h"

/* Each consumer joins once in a rolling restart, and once more after a failover. */
enum { JOINS_MIN = 10, JOINS_PER_MEMBER = 3, CRASHES_MIN = 6 };

/* Each join makes all members divide the queues anew, unless they pop or broadcast. */
void churn_on_joined(struct broker *broker, const struct membership *member)
{
    enum consume_mode mode = member->habits.mode;
    struct slice group = name_slice(&member->group->name);
    if (member->channel->via != NULL || !broker_leads(broker) || mode == CONSUMES_BY_POP ||
        mode == CONSUMES_BY_BROADCAST || group_is_system(group)) {
        return;
    }
    struct mishap *joins = client_mishap(
        broker, member->channel,
        (struct mishap_event){.kind = OBSERVED_CONSUMERS_CHURN, .key = "group", .name = group});
    if (joins != NULL && member->group->member_count > joins->peak) {
        joins->peak = member->group->member_count;
    }
}

/* A crash loop is a chain of short lives that end without unregistering. Each begins after the last
 * has ended, so a client's several connections count once, and so do instances that stop together.
 */
void churn_on_closing(struct broker *broker, const struct channel *channel)
{
    // A job that runs every minute, and just exits, forms no chain.
    uint64_t period_ms = broker->settings->finding_delay_ms * 3 / 4;
    uint64_t now_ms = clock_monotonic_ms(broker->ports->clock);
    LIST_FOREACH(at, &channel->memberships)
    {
        const struct membership *member = CONTAINER_OF(at, struct membership, in_channel);
        const struct mishap_event event = {.kind = OBSERVED_CONSUMERS_CRASH,
                                           .key = "group",
                                           .name = name_slice(&member->group->name),
                                           .client = channel->host};
        if (member->group->kind != MEMBER_CONSUMER || now_ms - member->joined_ms > period_ms ||
            !broker_leads(broker) || group_is_system(event.name)) {
            continue;
        }
        const struct mishap *chain = mishaps_find(&broker->mishaps, &event);
        if (chain == NULL || chain->last_ms < member->joined_ms) {
            struct mishap *noted = mishaps_note(&broker->mishaps, &event, now_ms, period_ms);
            ASSERT(noted != NULL); // A group's name is valid.
            noted->peak++;
        }
    }
}

bool churn_is_excessive(const struct mishap *mishap)
{
    return mishap->event.kind == OBSERVED_CONSUMERS_CRASH
               ? mishap->peak >= CRASHES_MIN
               : mishap->count >= JOINS_MIN && mishap->count >= JOINS_PER_MEMBER * mishap->peak;
}
