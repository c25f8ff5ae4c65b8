#include "broker/core/replication/forward_hello.h"

#include "broker/core/broker.h"
#include "common/base/decimal.h"
#include "common/remoting/extension.h"

bool forward_hello_send(struct broker *broker, int32_t opaque, enum forwarder forwarder)
{
    struct buf *out = broker->ports->leader_out(broker->ports->context);
    if (out == NULL) {
        return false;
    }
    char id[DECIMAL_SIZE_MAX];
    struct command hello;
    command_init_request(&hello, REQUEST_RAFTMQ_FORWARD_HELLO, opaque);
    command_add(&hello, "cluster", name_slice(&broker->settings->cluster));
    command_add(&hello, "group", name_slice(&broker->group->name));
    command_add(&hello, "memberId", slice_of(id, decimal_format((int64_t)broker->self->id, id)));
    if (forwarder == FORWARDER_STOPS) {
        command_add(&hello, FIELD_STOPPING, slice_text("true"));
    }
    command_encode(&hello, out);
    broker->ports->leader_flush(broker->ports->context);
    return true;
}
