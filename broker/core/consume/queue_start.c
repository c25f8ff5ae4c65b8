#include "broker/core/consume/queue_start.h"

#include "broker/core/broker.h"
#include "broker/machine/runs/queue_history.h"

/* By then a consumer has heard of a queue that was made while it ran: from the nameserver, after a
 * poll of the route and a rebalance. */
enum { HEARD_OF_MS = 5 * 60 * 1000 };

bool queue_is_young(struct broker *broker, const struct queue *queue)
{
    const uint64_t young_bytes = 1024 * 1024 * 1024;
    struct index_entry first;
    struct index_entry last;
    if (queue->offset_first > 0) {
        return false;
    }
    if (queue->offset_next == 0) {
        return true;
    }
    if (machine_queue_peek(broker->machine, queue, 0, &first) != STATUS_OK) {
        return false;
    }
    return broker_now_ms(broker) < first.store_time_ms + HEARD_OF_MS ||
           (machine_queue_peek(broker->machine, queue, queue->offset_next - 1, &last) ==
                STATUS_OK &&
            last.position - first.position < young_bytes);
}
