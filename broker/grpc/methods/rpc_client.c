/* Telemetry, Heartbeat and NotifyClientTermination. No other method depends on them, because some
 * SDKs reopen a broken stream late or never. */
#include "broker/grpc/deliveries/leases.h"
#include "broker/grpc/methods/methods.h"
#include "broker/grpc/sessions/consumer_group.h"
#include "broker/grpc/sessions/session.h"
#include "broker/grpc/sessions/upstream.h"

enum {
    SEND_ATTEMPTS = 3,
    SEND_BACKOFF_MIN_MS = 10,
    SEND_BACKOFF_MAX_MS = 1000,
    RECEIVE_BATCH_SIZE = 32,
    LONG_POLL_MS = 20000,
};

static Pb__ExponentialBackoff *exponential(struct arena *arena, int64_t first_ms, int64_t max_ms,
                                           uint32_t multiplier)
{
    Pb__ExponentialBackoff *backoff = PROTO_NEW(arena, exponential_backoff);
    backoff->initial = proto_time(arena, first_ms);
    backoff->max = proto_time(arena, max_ms);
    backoff->multiplier = (float)multiplier;
    return backoff;
}

static int64_t retry_delay_ms(const struct session *session, uint32_t retries)
{
    const struct retry_policy *policy = &session->group.retry_policy;
    return (int64_t)(policy->type == RETRY_POLICY_DEFAULT
                         ? delay_level_ms(&session->gateway->settings->delay_levels, retries + 1)
                         : retry_policy_delay_ms(policy, retries));
}

/* Up to 1.0.8, the Node.js SDK takes the seconds of a delay for milliseconds. */
static int64_t delay_scale(struct slice version)
{
    bool misreads = version.size == strlen("1.0.8") && slice_starts_with(version, "1.0.") &&
                    version.data[version.size - 1] <= '8';
    return misreads ? 1000 : 1;
}

/* Builds the retry policy in the form that the client's SDK understands. Node.js takes only an
 * exponential policy, and Python only a list of delays. */
static Pb__RetryPolicy *consumer_policy(struct arena *arena, const struct session *session,
                                        struct slice version)
{
    const struct cached_group *group = &session->group;
    Pb__RetryPolicy *policy = PROTO_NEW(arena, retry_policy);
    bool unlimited = group->retries_max < 0 || group->retries_max == INT32_MAX;
    policy->max_attempts = unlimited ? INT32_MAX : group->retries_max + 1;
    if (session->language == language_parse(slice_text("NODE_JS"))) {
        bool exact = group->retry_policy.type == RETRY_POLICY_EXPONENTIAL;
        policy->exponential_backoff =
            exponential(arena, delay_scale(version) * retry_delay_ms(session, 0),
                        delay_scale(version) * retry_delay_ms(session, RETRY_POLICY_VALUES_MAX - 1),
                        exact ? group->retry_policy.values[RETRY_MULTIPLIER] : 2);
        return policy;
    }
    Pb__CustomizedBackoff *delays = PROTO_NEW(arena, customized_backoff);
    delays->n_next = RETRY_POLICY_VALUES_MAX;
    delays->next = arena_array(arena, delays->n_next, sizeof(Pb__Time *));
    for (uint32_t i = 0; i < delays->n_next; i++) {
        delays->next[i] = proto_time(arena, retry_delay_ms(session, i));
    }
    policy->customized_backoff = delays;
    return policy;
}

static Pb__Settings *settings_of(const struct call *call)
{
    const Pb__TelemetryCommand *command = call->request;
    return command == NULL ? NULL : command->settings;
}

static void reply_settings(struct call *call, Pb__Settings *settings)
{
    Pb__TelemetryCommand *response = PROTO_NEW(&call->arena, telemetry_command);
    response->status = proto_ok(&call->arena);
    response->settings = settings;
    settings->metric = PROTO_NEW(&call->arena, metric);
    session_register(call);
    call_write(call, &response->base);
    call_read_next(call);
}

static void configure_producer(struct call *call, Pb__Settings *settings)
{
    Pb__Publishing *publishing = settings->publishing;
    for (size_t i = 0; i < publishing->n_topics; i++) {
        if (!require_topic(call, publishing->topics[i])) {
            return;
        }
        session_publish(call->session, proto_name(publishing->topics[i]));
    }
    publishing->max_body_size = (int32_t)call->gateway->settings->message_body_max;
    publishing->validate_message_type = true;
    settings->backoff_policy = PROTO_NEW(&call->arena, retry_policy);
    settings->backoff_policy->max_attempts = SEND_ATTEMPTS;
    settings->backoff_policy->exponential_backoff =
        exponential(&call->arena, SEND_BACKOFF_MIN_MS, SEND_BACKOFF_MAX_MS, 2);
    reply_settings(call, settings);
}

static void configure_consumer(struct call *call)
{
    const Pb__TelemetryCommand *command = call->request;
    Pb__Subscription *subscription = command->settings->subscription;
    const struct cached_group *group = &call->session->group;
    Pb__ClientType type = command->settings->client_type;
    bool lite = type >= PB__CLIENT_TYPE__LITE_PUSH_CONSUMER;
    if (lite != (group->lite_topic.size > 0)) {
        CALL_FAIL(call, ILLEGAL_CONSUMER_GROUP, "consumer group %s %s", group->name.text,
                  lite ? "needs the attribute lite.bind.topic for lite consumers"
                       : "has the attribute lite.bind.topic, and takes only lite consumers");
        return;
    }
    subscription->lite_subscription_quota = lite ? group->lite_quota : 0;
    subscription->max_lite_topic_size = lite ? LITE_NAME_MAX : 0;
    session_subscribe(call->session, proto_name(subscription->group), subscription);
    // A simple consumer keeps its own await duration, and a push consumer uses the gateway's.
    int64_t await_ms =
        type == PB__CLIENT_TYPE__PUSH_CONSUMER || type == PB__CLIENT_TYPE__LITE_PUSH_CONSUMER
            ? LONG_POLL_MS
            : proto_ms(subscription->long_polling_timeout);
    call->session->await_ms = await_ms > 0 ? (uint64_t)await_ms : 0;
    subscription->has_fifo_case = PB__SUBSCRIPTION__HAS_FIFO_FIFO;
    subscription->fifo = call->session->group.fifo;
    subscription->receive_batch_size = RECEIVE_BATCH_SIZE;
    subscription->long_polling_timeout = proto_time(&call->arena, LONG_POLL_MS);
    command->settings->backoff_policy = consumer_policy(&call->arena, call->session, call->version);
    reply_settings(call, command->settings);
}

void rpc_telemetry(struct call *call)
{
    Pb__Settings *settings = settings_of(call);
    call->session->telemetry = call;
    if (settings == NULL) {
        call_read_next(call);
    } else if ((unsigned)settings->client_type > PB__CLIENT_TYPE__LITE_SIMPLE_CONSUMER ||
               settings->client_type == PB__CLIENT_TYPE__PULL_CONSUMER) {
        CALL_FAIL(call, NOT_IMPLEMENTED, "pull consumers are not implemented");
    } else if (settings->publishing != NULL) {
        configure_producer(call, settings);
    } else if (settings->subscription == NULL) {
        CALL_FAIL(call, UNRECOGNIZED_CLIENT_TYPE, "the settings neither publish nor subscribe");
    } else if (require_group(call, settings->subscription->group)) {
        consumer_group_load_subscribed(call, settings->subscription, configure_consumer);
    }
}

static void authorize_client(struct call *call, call_step *then)
{
    const Pb__ClientRequest *request = call->request;
    if (proto_name(request->group).size == 0) {
        upstream_authorize(call, "", NULL, NULL, then);
    } else if (require_group(call, request->group)) {
        upstream_authorize(call, "Sub", NULL, request->group, then);
    }
}

static void renew_registration(struct call *call)
{
    const Pb__ClientRequest *request = call->request;
    if (proto_name(request->group).size > 0 && call->session->consumer_heartbeat.size == 0) {
        session_subscribe(call->session, proto_name(request->group), NULL);
    }
    session_register(call);
    call_reply_status(call, proto_ok(&call->arena));
}

void rpc_heartbeat(struct call *call)
{
    authorize_client(call, renew_registration);
}

static void end_registration(struct call *call)
{
    const Pb__ClientRequest *request = call->request;
    call->session->terminations++;
    leases_return(&call->session->leases);
    session_unregister(call, proto_name(request->group));
    call_reply_status(call, proto_ok(&call->arena));
}

void rpc_terminate(struct call *call)
{
    authorize_client(call, end_registration);
}
