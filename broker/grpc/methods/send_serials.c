#include "broker/grpc/methods/send_serials.h"

#include "broker/grpc/sessions/upstream.h"
#include "common/remoting/response_status.h"

static_assert((int)CALL_ENTRIES_MAX <= (int)SERIALS_PER_CALL, "each message has a serial");

void send_serials_begin(struct send_serials *serials, struct call *call,
                        const struct topic_view *view)
{
    const struct catalog *catalog = &call->gateway->catalog;
    if (call->serial.age_ms == 0) {
        return;
    }
    serials->holders = arena_array(&call->arena, catalog->count, sizeof(struct target *));
    for (size_t i = 0; i < catalog->count; i++) {
        const struct shard *shard = &view->shards[catalog->groups[i]->index];
        if (shard->state == SHARD_PRESENT && shard->configured > 0) {
            serials->holders[serials->holder_count++] = catalog->groups[i];
        }
    }
}

void send_serials_reset(struct send_serials *serials)
{
    serials->probed = 0;
    serials->in_doubt = false;
}

static bool is_probing(const struct send_serials *serials)
{
    return serials->probed < serials->holder_count;
}

struct target *send_serials_probe(struct send_serials *serials, const struct target *chosen)
{
    serials->probed += is_probing(serials) && serials->holders[serials->probed] == chosen;
    return is_probing(serials) ? serials->holders[serials->probed] : NULL;
}

void send_serials_put(struct send_serials *serials, struct call *call, size_t ordinal,
                      struct command *request)
{
    struct numbering *numbering = &call->gateway->numbering;
    uint64_t now = gateway_now(call->gateway);
    struct serial serial = call->serial;
    serial.sequence += ordinal;
    if (!serials->in_doubt) {
        serials->first_ms = now;
    }
    if (serial.sender == 0) {
        if (!serials->in_doubt) {
            ticket_open(&call->ticket, numbering, 1);
        }
        serial = ticket_serial(&call->ticket, numbering);
    }
    if (serial.age_ms > 0) {
        serial.age_ms += serial_age_ms(call->started_ms, now);
    } else if (serials->in_doubt) {
        serial.age_ms = serial_age_ms(serials->first_ms, now);
    }
    serial.probe = is_probing(serials);
    command_set_serial(request, &serial, serials->text);
}

enum send_verdict send_serials_judge(struct send_serials *serials, struct call *call,
                                     const struct command *response)
{
    enum status status = response->code < 0 ? STATUS_REFUSED : response_status(response);
    bool doubted = serials->in_doubt || call->serial.age_ms > 0;
    if (status == STATUS_NOT_STORED && is_probing(serials)) {
        serials->probed++;
        return SEND_GO_ON;
    }
    if (status == STATUS_SERIAL_TAKEN) {
        // The gateway may renew only its own serial. With an agent's serial, this attempt may be
        // one that the agent has long since repeated elsewhere.
        if (call->serial.sender != 0) {
            return SEND_UNKNOWN;
        }
        numbering_renew(&call->gateway->numbering, clock_wall_ms(call->gateway->ports->clock));
        return SEND_REPEAT;
    }
    if (status == STATUS_UNKNOWN_OUTCOME || status == STATUS_TIMED_OUT ||
        response->code == UPSTREAM_LOST) {
        serials->in_doubt = true;
        return SEND_REPEAT;
    }
    // An agent's client expects elections to be hidden, so wait for a leader for up to half of the
    // timeout. The other half is left for another broker group.
    bool held = call->serial.sender != 0 && call_remaining_ms(call) > call->timeout_ms / 2;
    if (response->code == UPSTREAM_NOT_SENT || (held && status_awaits_leader(status)) ||
        (doubted && (status_awaits_leader(status) || response->code == RESPONSE_SYSTEM_BUSY))) {
        return SEND_REPEAT;
    }
    return doubted && status != STATUS_OK ? SEND_UNKNOWN : SEND_ENDED;
}
