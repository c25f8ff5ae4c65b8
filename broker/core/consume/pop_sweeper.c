#include "broker/core/consume/pop_sweeper.h"

#include "broker/core/broker.h"
#include "broker/core/consume/consume_service.h"
#include "broker/machine/consumers/pops.h"

enum { DELIVERY_SIZE_ABOUT = 24 };

static void on_swept(struct broker *broker, const struct waiter *waiter,
                     const struct operation *operation, const struct operation_result *result)
{
    (void)waiter;
    (void)result;
    broker->consume->pop_sweep = POP_SWEEP_IDLE;
    if (operation != NULL) {
        pop_sweeper_tick(broker);
    }
}

static bool attempt_sweep(struct broker *broker, void *context)
{
    struct operation_ack ack;
    struct buf *entry;
    (void)context;
    bool found =
        broker_leads(broker) && !broker->stopping && machine_popped_cut(broker->machine, &ack);
    if (store_missed(broker)) {
        return false;
    }
    if (found && proposer_begin(&broker->proposer,
                                64 + ack.group.size + ack.topic.size +
                                    (size_t)ack.count * DELIVERY_SIZE_ABOUT,
                                &entry) == STATUS_OK) {
        entry_put_ack(entry, &ack);
        proposer_add(&broker->proposer, &(struct waiter){.done = on_swept});
    } else {
        broker->consume->pop_sweep = POP_SWEEP_IDLE;
    }
    return true;
}

void pop_sweeper_tick(struct broker *broker)
{
    if (broker->consume->pop_sweep == POP_SWEEP_IDLE && broker_drives(broker) &&
        !broker->stopping && machine_popped_has_cut(broker->machine)) {
        broker->consume->pop_sweep = POP_SWEEP_UNDER_WAY;
        store_attempt(broker, attempt_sweep, NULL, 0, 0);
    }
}
