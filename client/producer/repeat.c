#include "client/producer/repeat.h"

#include "common/remoting/codes.h"
#include "common/remoting/response_status.h"

void repeat_number(struct send *send, struct command *request, char text[SERIAL_TEXT_SIZE])
{
    struct raftmq_producer *producer = send->producer;
    uint64_t now = uv_now(&producer->client->loop);
    // A half message gets no serial. A transaction is delivered once from any broker group, so its
    // retry need not wait for this group.
    if (send->oneway || (send->sys_flag & SYS_FLAG_TRANSACTION_MASK) != 0) {
        return;
    }
    if (send->repeat_until_ms == 0) {
        ticket_open(&send->ticket, &producer->numbering, 1);
        send->numbered_ms = now;
    }
    struct serial serial = ticket_serial(&send->ticket, &producer->numbering);
    serial.age_ms = send->repeat_until_ms == 0 ? 0 : serial_age_ms(send->numbered_ms, now);
    command_set_serial(request, &serial, text);
}

void repeat_begin(struct send *send)
{
    const struct raftmq_client *client = send->producer->client;
    const struct known_route *route = routes_find(&client->routes, name_slice(&send->topic));
    struct map_node *broker = map_find(&client->routes.brokers, name_slice(&send->broker));
    if (!ticket_is_open(&send->ticket) || send->repeat_until_ms != 0) {
        return;
    }
    if (send->sharded || (route != NULL && route->route.queue_count == 1)) {
        send->repeat_until_ms = send->deadline_ms;
    } else if (broker != NULL &&
               CONTAINER_OF(broker, struct known_broker, node)->address_count > 1) {
        // Keep the last third of the time for another broker group, in case this one stays down.
        send->repeat_until_ms = (uv_now(&client->loop) + 2 * send->deadline_ms) / 3;
    }
}

bool repeat_on_rejection(struct send *send, const struct command *response)
{
    struct raftmq_producer *producer = send->producer;
    enum status status = response_status(response);
    if (status == STATUS_SERIAL_TAKEN) {
        numbering_renew(&producer->numbering, clock_wall_ms(producer->client->clock));
        return true;
    }
    bool unknowable = status == STATUS_REFUSED || status == STATUS_NOT_SUPPORTED ||
                      status == STATUS_SERIAL_FORGOTTEN;
    bool passing =
        response->code == RESPONSE_SERVICE_NOT_AVAILABLE || response->code == RESPONSE_SYSTEM_BUSY;
    if (send->repeat_until_ms == 0 || (!unknowable && (passing || send->sharded))) {
        return false;
    }
    send->repeat_until_ms = 0;
    return true;
}
