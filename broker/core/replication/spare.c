#include "broker/core/replication/spare.h"

#include "broker/core/broker.h"
#include "common/remoting/extension.h"

bool spare_ask(struct broker *broker)
{
    struct spare *spare = &broker->spare;
    uint64_t now = clock_monotonic_ms(broker->ports->clock);
    uint64_t since = now - spare->asked_ms;
    bool asked = spare->asked_ms != 0 && spare->term == broker->state.term;
    if (asked && since < SPARE_VALID_MS &&
        (!spare->answered || spare->granted || since < SPARE_REST_MS)) {
        return spare->granted;
    }
    struct buf *out =
        broker->state.leader_id == 0 ? NULL : broker->ports->leader_out(broker->ports->context);
    if (out != NULL) {
        struct command question;
        command_init_request(&question, REQUEST_RAFTMQ_SPARE, SPARE_OPAQUE);
        command_encode(&question, out);
        broker->ports->leader_flush(broker->ports->context);
        spare->asked_ms = now;
        spare->term = broker->state.term;
        spare->connection = broker->leader_connection;
        spare->answered = spare->granted = false;
    }
    return false;
}

void spare_on_answer(struct broker *broker, uint64_t connection, const struct command *answer)
{
    if (connection == broker->spare.connection) { // Not a former leader's, to an earlier question.
        broker->spare.answered = true;
        broker->spare.granted = answer->code == 0;
    }
}

bool spare_let_go(struct broker *broker, uint64_t id)
{
    const struct member_ports *members = &broker->ports->members;
    struct spare *spare = &broker->spare;
    uint64_t now = clock_monotonic_ms(broker->ports->clock);
    bool another =
        spare->let_go_ms != 0 && spare->let_go_id != id && now - spare->let_go_ms < SPARE_AWAY_MS;
    if (another || !members->spare(members->context, id)) {
        return false;
    }
    spare->let_go_id = id;
    spare->let_go_ms = now;
    return true;
}

enum status process_spare(struct broker *broker, struct request *request)
{
    uint64_t id = request->channel->member_id;
    if (id == 0) {
        return request_fail(request, STATUS_REFUSED,
                            "only a member of the group can ask to go offline");
    }
    if (!broker_leads(broker)) {
        return STATUS_NOT_LEADER;
    }
    return spare_let_go(broker, id) ? STATUS_OK : STATUS_BUSY;
}
