#include "broker/core/channel/client_mishaps.h"

#include "broker/core/broker.h"
#include "broker/core/channel/request_table.h"
#include "common/remoting/codes.h"
#include "common/remoting/names.h"
#include "common/remoting/send_header.h"

struct mishap *client_mishap(struct broker *broker, const struct channel *channel,
                             struct mishap_event event)
{
    event.client = channel->host;
    broker->counters.mishaps++;
    return mishaps_note(&broker->mishaps, &event, clock_monotonic_ms(broker->ports->clock),
                        broker->settings->finding_delay_ms);
}

static void note_send(struct broker *broker, const struct request *request, enum status status)
{
    struct send_header header;
    if ((status != STATUS_MESSAGE_ILLEGAL && status != STATUS_TOPIC_INVALID &&
         status != STATUS_TOPIC_UNKNOWN) ||
        send_header_decode(request->command, &header) != STATUS_OK) {
        return;
    }
    size_t size = request->command->body.size;
    enum observation_kind kind = status == STATUS_TOPIC_UNKNOWN ? OBSERVED_TOPIC_MISSING
                                 : size > broker->settings->message_body_max
                                     ? OBSERVED_MESSAGE_TOO_LARGE
                                     : OBSERVED_MESSAGE_INVALID;
    struct mishap *mishap = client_mishap(
        broker, request->channel,
        (struct mishap_event){
            .kind = kind,
            .key = "topic",
            .name = header.topic,
            .detail_key = "errors",
            .detail = slice_text(kind == OBSERVED_MESSAGE_INVALID ? request->remark : "")});
    if (mishap != NULL && size > mishap->peak) {
        mishap->peak = size;
    }
}

static void note_fetch(struct broker *broker, const struct request *request, enum status status)
{
    struct mishap_event event = {.key = "group", .detail_key = "topics"};
    switch (status) {
    case STATUS_GROUP_UNKNOWN:
        event.kind = OBSERVED_GROUP_MISSING;
        break;
    case STATUS_NO_PERMISSION:
        event.kind = OBSERVED_CONSUMING_DISABLED;
        break;
    case STATUS_SUBSCRIPTION_MALFORMED:
    case STATUS_FILTER_UNKNOWN:
        event.kind = OBSERVED_FILTER_INVALID;
        break;
    default:
        return;
    }
    if (command_find(request->command, "consumerGroup", &event.name) &&
        command_find(request->command, "topic", &event.detail) && !group_is_system(event.name)) {
        client_mishap(broker, request->channel, event);
    }
}

void client_mishap_rejected(struct broker *broker, const struct request *request,
                            enum status status)
{
    int32_t code = request->command->code;
    if (request_has_trait(code, REQ_SENDS)) {
        // RAFTMQ_SEND_HOME is skipped because its sender is another broker group, not an
        // application.
        if (code != REQUEST_RAFTMQ_SEND_HOME && !request->to.serial.probe) {
            note_send(broker, request, status);
        }
    } else if (request_has_trait(code, REQ_READS)) {
        note_fetch(broker, request, status);
    }
}

static bool is_reply_topic(const struct broker *broker, struct slice topic)
{
    const struct name *cluster = &broker->settings->cluster;
    return slice_starts_with(topic, cluster->text) &&
           slice_equals_text(slice_from(topic, cluster->size), TOPIC_REPLY_SUFFIX);
}

struct mishap *client_mishap_denied(struct broker *broker, const struct channel *channel,
                                    bool of_topic, struct slice name, const char *right)
{
    enum observation_kind kind = OBSERVED_ACCESS_DENIED;
    if (of_topic && slice_equals_text(name, TOPIC_TRACE)) {
        kind = OBSERVED_TRACE_DENIED;
    } else if (of_topic && is_reply_topic(broker, name)) {
        kind = OBSERVED_REPLY_DENIED;
    }
    return client_mishap(broker, channel,
                         (struct mishap_event){.kind = kind,
                                               .key = of_topic ? "topic" : "group",
                                               .name = name,
                                               .detail_key = "users",
                                               .detail = name_slice(&channel->principal.user),
                                               .label_key = "rights",
                                               .label = right});
}
