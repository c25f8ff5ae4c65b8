#include "broker/core/produce/send_replay.h"

#include "broker/core/broker.h"
#include "common/remoting/body_heartbeat.h"
#include "common/remoting/names.h"
#include "common/remoting/properties.h"

bool send_is_copy(const struct send_header *header, const char *property)
{
    struct slice value;
    return header->reconsume_times == 0 && properties_find(header->properties, property, &value) &&
           !properties_find(header->properties, PROPERTY_DELAY, &value);
}

enum status send_replay_check(const struct broker *broker, struct request *request,
                              const struct send_header *header)
{
    const struct client_group *members =
        channels_group(&broker->channels, MEMBER_CONSUMER, topic_group(header->topic));
    struct slice origin;
    if (members != NULL && client_group_subscription(members, header->topic) != NULL) {
        return STATUS_OK;
    }
    if (members != NULL && (members->consume_type == CONSUME_ACTIVELY ||
                            members->message_model == MODEL_BROADCASTING)) {
        return request_fail(request, STATUS_REFUSED,
                            "the group's consumers pull or broadcast, and do not read %.*s; "
                            "subscribe them to that topic",
                            SLICE_ARGS(header->topic));
    }
    // Reject the replay if the original topic is not in this broker group, because pop consumers
    // read the retry topic only where their own topic is.
    if (properties_find(header->properties, PROPERTY_RETRY_TOPIC, &origin) &&
        topic_name_valid(origin) && machine_topic_find(broker->machine, origin) == NULL) {
        return request_fail(request, STATUS_REFUSED,
                            "the message's topic is not here, and no push consumer is; start one, "
                            "or run `raftmq topic expand %.*s -b %s`",
                            SLICE_ARGS(origin), broker->group->name.text);
    }
    return STATUS_OK;
}
