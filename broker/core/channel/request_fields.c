#include "broker/core/channel/request_fields.h"

#include "common/remoting/codes.h"

#include <strings.h>

static bool is_given(struct slice value)
{
    for (size_t i = 0; i < value.size; i++) {
        if (value.data[i] > ' ') {
            return true;
        }
    }
    return false;
}

static bool is_true(struct slice value)
{
    return value.size == 4 && strncasecmp((const char *)value.data, "true", 4) == 0;
}

static bool is_later_page(struct slice value)
{
    return is_given(value) && !slice_equals_text(value, "0");
}

static bool is_other_index(struct slice value)
{
    return value.size > 0 && !slice_equals_text(value, "K") && !slice_equals_text(value, "U");
}

static bool is_proxy_broadcast(struct slice value)
{
    return slice_equals_text(value, "1"); // 1 is Apache's RequestSource.PROXY_FOR_BROADCAST.
}

static const char by_lmq_name[] = "name the topic %LMQ%$PARENT$NAME instead";
static const char by_grpc[] = "lite consumers connect to the broker's gRPC port";
static const char no_proxy[] = "the broker keeps no offsets for a proxy's broadcasting consumers";
static const char one_page[] = "the first response has the whole table";

static const struct {
    int32_t code;
    const char *name;
    bool (*acts)(struct slice value);
    const char *reason;
} rejected[] = {
    {REQUEST_PULL_MESSAGE, "liteTopic", is_given, by_lmq_name},
    {REQUEST_PULL_MESSAGE, "requestSource", is_proxy_broadcast, no_proxy},
    {REQUEST_LITE_PULL_MESSAGE, "liteTopic", is_given, by_lmq_name},
    {REQUEST_LITE_PULL_MESSAGE, "requestSource", is_proxy_broadcast, no_proxy},
    {REQUEST_SEARCH_OFFSET_BY_TIMESTAMP, "liteTopic", is_given, by_lmq_name},
    {REQUEST_ACK_MESSAGE, "liteTopic", is_given, by_grpc},
    {REQUEST_CHANGE_MESSAGE_INVISIBLETIME, "liteTopic", is_given, by_grpc},
    {REQUEST_NOTIFICATION, "isLiteConsumer", is_true, by_grpc},
    {REQUEST_QUERY_MESSAGE, "indexType", is_other_index,
     "only keys (K) and message ids (U) are indexed; `raftmq message tail` filters by tag"},
    {REQUEST_QUERY_MESSAGE, "lastKey", is_given,
     "narrow the time range, or use the cursor of `raftmq message query`"},
    {REQUEST_GET_ALL_TOPIC_CONFIG, "topicSeq", is_later_page, one_page},
    {REQUEST_GET_ALL_SUBSCRIPTIONGROUP_CONFIG, "groupSeq", is_later_page, one_page},
};

enum status request_check_fields(struct request *request)
{
    const struct command *command = request->command;
    struct slice value;
    for (size_t i = 0; i < sizeof rejected / sizeof rejected[0]; i++) {
        if (rejected[i].code == command->code && command_find(command, rejected[i].name, &value) &&
            rejected[i].acts(value)) {
            return request_fail(request, STATUS_NOT_SUPPORTED, "this %s is not supported: %s",
                                rejected[i].name, rejected[i].reason);
        }
    }
    return STATUS_OK;
}
