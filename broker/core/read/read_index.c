#include "broker/core/read/read_index.h"

#include "broker/core/broker.h"

struct read_index read_index_take(const struct broker *broker)
{
    return (struct read_index){
        .index = broker->ports->commit_index(broker->ports->context),
        .arrived_ms = clock_monotonic_ms(broker->ports->clock),
    };
}

enum read_index_state read_index_state(const struct broker *broker, const struct read_index *read)
{
    const struct broker_ports *ports = broker->ports;
    if (!broker_leads(broker) || !ports->quorum_fresh(ports->context)) {
        return READ_INDEX_UNKNOWN;
    }
    return ports->applied_index(ports->context) >= read->index ? READ_INDEX_APPLIED
                                                               : READ_INDEX_PENDING;
}

uint64_t read_index_retry_ms(const struct broker *broker, const struct read_index *read,
                             uint64_t held_until_ms)
{
    uint64_t now_ms = clock_monotonic_ms(broker->ports->clock);
    bool may_wait = now_ms < held_until_ms || now_ms < read->arrived_ms + READ_INDEX_WAIT_MS;
    // Retry at the next tick. The awaited entries may belong to other queues, and then nothing
    // would wake this request.
    return may_wait && read_index_state(broker, read) == READ_INDEX_PENDING ? now_ms + 1 : 0;
}
