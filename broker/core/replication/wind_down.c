#include "broker/core/replication/wind_down.h"

#include "broker/core/broker.h"
#include "broker/core/replication/forward_hello.h"
#include "broker/core/replication/relay.h"
#include "common/remoting/extension.h"

void wind_down_begin(struct broker *broker)
{
    ASSERT(broker->wind_down.phase == WIND_DOWN_NONE);
    broker->wind_down = (struct wind_down){
        .phase = WIND_DOWN_SERVING,
        .serve_until_ms = clock_monotonic_ms(broker->ports->clock) + WIND_DOWN_SERVE_MS,
    };
}

static bool has_open_transactions(const struct broker *broker)
{
    return machine_transaction_next(broker->machine, TRANSACTION_PENDING, NULL) != NULL;
}

bool wind_down_advance(struct broker *broker, struct wind_down_facts facts)
{
    struct wind_down *wind_down = &broker->wind_down;
    ASSERT(wind_down->phase != WIND_DOWN_NONE);
    bool busy = facts.expects_more || proposer_has_requests(&broker->proposer) ||
                relay_has_writes(broker->relay);
    // Not an empty proposer: a sole voter's own operations, such as due delays, may never end.
    if (busy || wind_down->phase == WIND_DOWN_SERVING) {
        wind_down->last_batch = broker->proposer.opened;
    }
    busy = busy || proposer_has_batch_through(&broker->proposer, wind_down->last_batch);

    if (wind_down->phase == WIND_DOWN_SERVING &&
        (clock_monotonic_ms(broker->ports->clock) >= wind_down->serve_until_ms ||
         (!busy && !has_open_transactions(broker)))) {
        wind_down->phase = WIND_DOWN_FINISHING;
    }
    if (busy || wind_down->phase == WIND_DOWN_SERVING) {
        return false;
    }
    if (broker_leads(broker) || !facts.hears_leader || broker->group->metadata) {
        return true; // No other replica has soft offsets that it could log.
    }
    if (wind_down->phase == WIND_DOWN_FINISHING &&
        forward_hello_send(broker, WIND_DOWN_OPAQUE, FORWARDER_STOPS)) {
        wind_down->phase = WIND_DOWN_NOTIFYING;
        wind_down->connection = broker->leader_connection;
    }
    return wind_down->phase == WIND_DOWN_NOTIFIED;
}

bool wind_down_ignores(const struct broker *broker, const struct channel *channel, int32_t code)
{
    return broker->wind_down.phase >= WIND_DOWN_FINISHING && channel->member_id == 0 &&
           code != REQUEST_RAFTMQ_FORWARD_HELLO;
}

bool wind_down_rejects_half(const struct broker *broker, const struct request *request)
{
    // Another replica, a gateway and a sender with serials take the commit to the next leader.
    return broker->wind_down.phase != WIND_DOWN_NONE && request->channel->via == NULL &&
           !request->channel->from_gateway && request->to.serial.sender == 0 && !request->to.oneway;
}

bool wind_down_awaits_leader(const struct broker *broker, uint64_t connection)
{
    return broker->wind_down.phase == WIND_DOWN_NOTIFYING &&
           broker->wind_down.connection == connection;
}

void wind_down_on_notified(struct broker *broker, uint64_t connection)
{
    if (wind_down_awaits_leader(broker, connection)) {
        broker->wind_down.phase = WIND_DOWN_NOTIFIED;
    }
}

enum status wind_down_process_notice(struct broker *broker, struct request *request)
{
    progress_log_all(broker);
    request->channel->last_batch = broker->proposer.opened;
    return proposer_respond_last(&broker->proposer, request);
}
