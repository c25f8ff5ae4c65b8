/* The leader raises the group's feature level once every member supports a higher one. */
#include "broker/host/group_internal.h"
#include "broker/host/rules/common_level.h"
#include "broker/machine/state/feature.h"

enum { OPERATION_SIZE = 32 };

static void on_raised(struct broker *broker, const struct waiter *waiter,
                      const struct operation *operation, const struct operation_result *result)
{
    struct group_host *host = waiter->context;
    (void)operation;
    host->membership.proposed_level = 0;
    if (result->status == STATUS_OK) {
        log_info(broker->log, "feature level raised", "level=%u", (unsigned)waiter->number);
    }
}

void group_update_feature_level(struct group_host *host)
{
    uint32_t current = machine_feature_level(host->machine);
    replica_host_require_level(host->replica, group_required_level(host));
    if (current == FEATURE_LEVEL_SUPPORTED || host->membership.proposed_level != 0 ||
        !broker_leads(&host->broker)) {
        return;
    }
    struct buf *entry = NULL;
    struct replica_view view;
    replica_host_view(host->replica, &view);
    uint32_t level = common_level(&view, host->settings->feature_level_max);
    if (level > current &&
        proposer_begin(&host->broker.proposer, OPERATION_SIZE, &entry) == STATUS_OK) {
        host->membership.proposed_level = level;
        entry_put_feature_level(entry, level);
        proposer_add(&host->broker.proposer,
                     &(struct waiter){.done = on_raised, .context = host, .number = level});
    }
}
