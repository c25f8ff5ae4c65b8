#include "broker/core/consume/queue_start.h"

#include "broker/core/broker.h"
#include "broker/machine/consumers/readers.h"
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

bool queue_follows_reader(struct broker *broker, struct slice group, const struct queue *queue)
{
    uint64_t since_ms = machine_reader_since_ms(broker->machine, group, queue->topic);
    uint64_t oldest_ms;
    return machine_reader_precedes(broker->machine, group, queue->topic) ||
           (since_ms != UINT64_MAX && queue->offset_first < queue->offset_next &&
            machine_queue_oldest(broker->machine, queue, &oldest_ms) == STATUS_OK &&
            since_ms <= oldest_ms);
}
