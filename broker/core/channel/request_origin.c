#include "broker/core/channel/request_origin.h"

#include "broker/core/channel/request_table.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"

static bool has_field(const struct command *request, const char *name, const char *value)
{
    struct slice found;
    return command_find(request, name, &found) && slice_equals_text(found, value);
}

bool request_is_of_application(const struct command *request)
{
    int32_t code = request->code;
    if (request_has_trait(code, REQ_FOLLOWS_ROUTE) || request_has_trait(code, REQ_READS)) {
        // "a" is the producer group in the compact header of a send.
        return !has_field(request, "consumerGroup", GROUP_TOOLS) &&
               !has_field(request, "producerGroup", GROUP_ADMIN_PRODUCER) &&
               !has_field(request, "a", GROUP_ADMIN_PRODUCER);
    }
    return code == REQUEST_HEART_BEAT || code == REQUEST_LOCK_BATCH_MQ ||
           code == REQUEST_RAFTMQ_REPEAT;
}
