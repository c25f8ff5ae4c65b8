#include "broker/grpc/sessions/upstream.h"
#include "broker/grpc/sessions/session.h"
#include "common/base/min_max.h"
#include "common/remoting/extension.h"
#include "common/remoting/response_status.h"
#include "common/remoting/security/signature.h"

enum { RETRY_PAUSE_MS = 50, SLOW_MS = 1000, DELAY_DIVISOR = 3 };

struct question {
    const char *actions;
    struct slice topic;
    struct slice group;
};

static void on_response(void *context, enum status status, const struct command *response)
{
    struct call *call = context;
    struct command substitute;
    if (status != STATUS_OK) {
        int32_t code = status == STATUS_TIMED_OUT ? UPSTREAM_TIMED_OUT : UPSTREAM_LOST;
        command_init_request(&substitute,
                             status == STATUS_CONNECT_FAILED ? UPSTREAM_NOT_SENT : code, 0);
        substitute.remark = slice_text(status_text(status));
        response = &substitute;
    }
    // A timeout under a client's short deadline says nothing about the broker group, so it must not
    // make other clients avoid the group.
    bool impatient = status == STATUS_TIMED_OUT && call->timeout_ms < SLOW_MS;
    bool failed = upstream_unavailable(response) && !impatient;
    enum shortcut_outcome outcome = failed ? SHORTCUT_UNAVAILABLE : SHORTCUT_REJECTED;
    shortcut_end_request(call, response->code == RESPONSE_SUCCESS ? SHORTCUT_SUCCEEDED : outcome);
    // Nor does a lost shortcut.
    bool rerouted = call->took_shortcut && status != STATUS_OK && status != STATUS_TIMED_OUT;
    if (failed && !call_cancelled(call) && !rerouted) {
        target_avoid(call->target);
    }
    call->on_response(call, response);
}

static bool is_throttled(int32_t code)
{
    return code == REQUEST_SEND_MESSAGE_V2 || code == REQUEST_POP_MESSAGE ||
           code == REQUEST_RAFTMQ_LITE_POP || code == REQUEST_RAFTMQ_REPEAT;
}

void upstream_ask(struct call *call, struct target *target, struct draft *draft,
                  call_response_step *step)
{
    upstream_ask_within(call, target, draft, UINT64_MAX, step);
}

static void ask(struct call *call, enum call_path path, struct target *target, struct draft *draft,
                uint64_t timeout_ms, call_response_step *step)
{
    ASSERT(call->state == CALL_RUNNING);
    uint64_t remaining_ms = u64_min(call_remaining_ms(call), timeout_ms);
    call->target = target;
    call->path = path;
    call->on_response = step;
    struct link *link = shortcut_begin_request(call);
    if (remaining_ms == 0) {
        // Send nothing after the deadline. The client may have retried already, and a late send
        // would break its order.
        on_response(call, STATUS_TIMED_OUT, NULL);
        return;
    }
    // Limit how long a quota may delay the request. A send that outlasts its call would be a
    // duplicate, and a pop would take messages that nobody receives.
    if (is_throttled(draft->command.code)) {
        draft_number(draft, FIELD_DELAY_MAX, (int64_t)(remaining_ms / DELAY_DIVISOR));
    }
    command_add_grpc_credential(&draft->command, call->authorization, call->date_time);
    link_request(link, draft, remaining_ms, on_response, call);
}

void upstream_ask_within(struct call *call, struct target *target, struct draft *draft,
                         uint64_t timeout_ms, call_response_step *step)
{
    ask(call, PATH_USUAL, target, draft, timeout_ms, step);
}

void upstream_ask_by(struct call *call, enum call_path path, struct target *target,
                     struct draft *draft, call_response_step *step)
{
    ask(call, path, target, draft, UINT64_MAX, step);
}

void upstream_ask_beside(struct call *call, struct target *target, struct draft *draft,
                         link_cb *done, void *context)
{
    uint64_t remaining_ms = call_remaining_ms(call);
    ASSERT(call->state == CALL_RUNNING);
    if (remaining_ms == 0) {
        done(context, STATUS_CONNECT_FAILED, NULL);
        return;
    }
    command_add_grpc_credential(&draft->command, call->authorization, call->date_time);
    link_request(&session_link(call->session, target)->link, draft, remaining_ms, done, context);
}

bool upstream_unavailable(const struct command *response)
{
    return response->code < 0 || response->code == RESPONSE_SERVICE_NOT_AVAILABLE;
}

bool upstream_retry(struct call *call, const struct command *response, call_step *step)
{
    if (!upstream_unavailable(response) ||
        call_remaining_ms(call) <= 2 * (uint64_t)RETRY_PAUSE_MS) {
        return false;
    }
    call_wait(call, NULL, call->took_shortcut ? 0 : RETRY_PAUSE_MS, step);
    return true;
}

static Pb__Code code_of(const struct command *response)
{
    static const struct {
        enum status status;
        Pb__Code code;
    } codes[] = {
        {STATUS_OVERLOADED, PB__CODE__TOO_MANY_REQUESTS},
        {STATUS_FETCH_THROTTLED, PB__CODE__TOO_MANY_REQUESTS},
        {STATUS_NOT_SUPPORTED, PB__CODE__NOT_IMPLEMENTED},
        {STATUS_MESSAGE_ILLEGAL, PB__CODE__BAD_REQUEST},
        {STATUS_INVALID_ARGUMENT, PB__CODE__BAD_REQUEST},
        {STATUS_RECALL_REFUSED, PB__CODE__BAD_REQUEST},
        {STATUS_NO_PERMISSION, PB__CODE__FORBIDDEN},
        {STATUS_TOPIC_UNKNOWN, PB__CODE__TOPIC_NOT_FOUND},
        {STATUS_GROUP_UNKNOWN, PB__CODE__CONSUMER_GROUP_NOT_FOUND},
        {STATUS_SUBSCRIPTION_MALFORMED, PB__CODE__ILLEGAL_FILTER_EXPRESSION},
        {STATUS_LITE_TOPIC_QUOTA, PB__CODE__LITE_TOPIC_QUOTA_EXCEEDED},
        {STATUS_LITE_SUBSCRIPTION_QUOTA, PB__CODE__LITE_SUBSCRIPTION_QUOTA_EXCEEDED},
        {STATUS_DELIVERY_OVER, PB__CODE__INVALID_RECEIPT_HANDLE},
    };
    if (upstream_unavailable(response)) {
        return response->code == UPSTREAM_TIMED_OUT ? PB__CODE__PROXY_TIMEOUT
                                                    : PB__CODE__HA_NOT_AVAILABLE;
    }
    // Check the exact status first, because remoting uses one response code both for denied access
    // and for a feature that is switched off.
    if (response_status(response) == STATUS_DENIED) {
        return PB__CODE__UNAUTHORIZED;
    }
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        if (status_response_code(codes[i].status) == response->code) {
            return codes[i].code;
        }
    }
    return PB__CODE__INTERNAL_SERVER_ERROR;
}

Pb__Status *upstream_status(struct call *call, const struct command *response)
{
    Pb__Status *status = proto_ok(&call->arena);
    if (response->code != RESPONSE_SUCCESS) {
        status->code = code_of(response);
        status->message = proto_text(&call->arena, response->remark);
        // A broker group does not count a lookup that finds nothing.
        call->error_is_counted = response->code > 0 && response->code != RESPONSE_TOPIC_NOT_EXIST &&
                                 response->code != RESPONSE_SUBSCRIPTION_GROUP_NOT_EXIST;
    }
    return status;
}

static void set_question(struct call *call, struct question question, call_step *then)
{
    call->question = arena_alloc(&call->arena, sizeof question);
    *call->question = question;
    call->then = then;
}

/* Returns true if the request succeeded and the call is still wanted. Otherwise it schedules
 * `again` or fails the call, and the caller must not touch the call. */
static bool succeeded(struct call *call, const struct command *response, call_step *again)
{
    if (response->code == RESPONSE_SUCCESS && !call_cancelled(call)) {
        return true;
    }
    if (!upstream_retry(call, response, again)) {
        call_reply_status(call, upstream_status(call, response));
    }
    return false;
}

static void ask_permission(struct call *call);

static void on_permission(struct call *call, const struct command *response)
{
    if (succeeded(call, response, ask_permission)) {
        call->then(call);
    }
}

static void ask_permission(struct call *call)
{
    struct draft draft;
    draft_init(&draft, REQUEST_RAFTMQ_AUTHORIZE);
    draft_text(&draft, "action", slice_text(call->question->actions));
    draft_text(&draft, "topic", call->question->topic);
    draft_text(&draft, "consumerGroup", call->question->group);
    upstream_ask(call, catalog_any(&call->gateway->catalog), &draft, on_permission);
}

void upstream_authorize(struct call *call, const char *actions, const Pb__Resource *topic,
                        const Pb__Resource *group, call_step *then)
{
    if (!call->gateway->settings->security.authentication) {
        then(call);
        return;
    }
    set_question(call, (struct question){actions, proto_name(topic), proto_name(group)}, then);
    ask_permission(call);
}
