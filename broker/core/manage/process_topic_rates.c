/* RAFTMQ_TOPIC_RATES (7286): what this replica has counted of one topic. See
 * docs/reference/requests.md. */
#include "broker/core/broker.h"
#include "broker/core/manage/processors.h"
#include "broker/core/manage/viewer.h"
#include "common/remoting/extension.h"
#include "common/remoting/names.h"

enum { READERS_MAX = 1024 };

struct readers {
    struct broker *broker;
    struct request *request;
    struct json_writer *json;
    bool sees_all;
    size_t count;
};

static void put_reader(void *context, struct slice group, double per_second)
{
    struct readers *readers = context;
    if (per_second > 0 && readers->count++ < READERS_MAX &&
        (readers->sees_all ||
         viewer_rights(readers->broker, readers->request, ACL_GET, RESOURCE_GROUP, group) != 0)) {
        json_key_slice(readers->json, group);
        json_double(readers->json, per_second);
    }
}

static void put_steps(struct json_writer *json, const char *name, const struct rate_trend *trend)
{
    json_key(json, name);
    json_begin(json, '[');
    for (size_t i = 0; i < trend->count; i++) {
        json_double(json, trend->per_second[i]);
    }
    json_end(json, ']');
}

static void put_trend(struct json_writer *json, const struct rates *rates, struct slice topic,
                      const char *name, enum rate_span span)
{
    struct rate_trend trend;
    json_key(json, name);
    json_begin(json, '{');
    rates_trend(rates, RATE_TOPIC_PUT_NUMS, topic, span, &trend);
    json_member_int(json, "stepMs", (int64_t)trend.step_ms);
    json_member_int(json, "knownMs", (int64_t)trend.known_ms);
    put_steps(json, "in", &trend);
    rates_trend(rates, RATE_TOPIC_GET_NUMS, topic, span, &trend);
    put_steps(json, "out", &trend);
    json_end(json, '}');
}

enum status process_topic_rates(struct broker *broker, struct request *request)
{
    struct json_writer json = {.out = &request->body};
    struct readers readers = {broker, request, &json, viewer_sees_all(broker, request), 0};
    struct slice topic;
    enum status status = command_text(request->command, "topic", TOPIC_NAME_DERIVED_MAX, &topic);
    if (status != STATUS_OK) {
        return status;
    }
    json_begin(&json, '{');
    put_trend(&json, &broker->rates, topic, "minute", RATE_MINUTE);
    put_trend(&json, &broker->rates, topic, "hour", RATE_HOUR);
    put_trend(&json, &broker->rates, topic, "day", RATE_DAY);
    json_key(&json, "groups");
    json_begin(&json, '{');
    rates_visit_readers(&broker->rates, topic, put_reader, &readers);
    json_end(&json, '}');
    json_member_bool(&json, "truncated", readers.count > READERS_MAX);
    json_end(&json, '}');
    return STATUS_OK;
}
