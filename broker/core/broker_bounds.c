#include "broker/core/broker_bounds.h"

#include "broker/core/broker.h"
#include "broker/core/consume/consume_service.h"
#include "broker/core/replication/relay.h"
#include "broker/machine/machine_bounds.h"

struct bounds broker_bounds(const struct broker *broker)
{
    const struct channels *channels = &broker->channels;
    uint32_t held_max = broker->settings->held_pulls_max;
    struct bounds bounds = {{
        [BOUND_HELD_PULLS] = {wait_list_count(&broker->consume->pulls.waits), held_max},
        [BOUND_HELD_POPS] = {wait_list_count(&broker->consume->pops.waits), held_max},
        [BOUND_RELAYED_REQUESTS] = {relay_count(broker->relay), RELAY_WAITING_MAX},
        [BOUND_PRODUCER_GROUPS] = {channels->producers.count, CLIENT_GROUPS_MAX},
        [BOUND_MEMBERSHIPS] = {channels->membership_count, MEMBERSHIPS_MAX},
        [BOUND_SUBSCRIPTION_BYTES] = {channels->subscriptions_size, SUBSCRIPTIONS_SIZE_MAX},
        [BOUND_SQL_BYTES] = {channels->filters.sql_size, SQL_FILTERS_SIZE_MAX},
    }};
    if (broker_leads(broker)) {
        machine_bounds(broker->machine, &bounds);
    }
    return bounds;
}

static void put_pull_group(const void *pulls, size_t index, struct buf *out)
{
    buf_put_slice(out, pulls_group_at(pulls, index));
}

static void put_pop_group(const void *pops, size_t index, struct buf *out)
{
    buf_put_slice(out, pops_group_at(pops, index));
}

void broker_bound_items(const struct broker *broker, struct bound_items items[BOUND_COUNT])
{
    const struct pulls *pulls = &broker->consume->pulls;
    const struct pops *pops = &broker->consume->pops;
    items[BOUND_HELD_PULLS] =
        (struct bound_items){wait_list_count(&pulls->waits), put_pull_group, pulls};
    items[BOUND_HELD_POPS] =
        (struct bound_items){wait_list_count(&pops->waits), put_pop_group, pops};
}
