/* ReceiveMessage, as rounds of pops until one finds messages or the polling time ends.
 *
 * A push consumer has a call open for each assignment, which long-polls that broker group. A simple
 * consumer makes one call at a time, which tries every group and then watches them all. Now and
 * then a round also tries the group's retry topic, where `raftmq dlq replay` puts messages. */
#include "broker/grpc/deliveries/leases.h"
#include "broker/grpc/format/translate.h"
#include "broker/grpc/methods/methods.h"
#include "broker/grpc/sessions/session.h"
#include "broker/grpc/sessions/upstream.h"
#include "broker/grpc/sessions/watch.h"
#include "broker/grpc/transport/budget.h"
#include "common/remoting/names.h"

enum {
    BATCH_SIZE_MAX = 32,
    FILTER_SIZE_MAX = 64 * 1024,
    ROUND_MAX_MS = 5000,
    ROUND_MIN_MS = 100,
    LAST_POP_MS = 500, /* Kept between the end of polling and the deadline. */
    RETRY_TOPIC_PERIOD_MS = 3000,
    RESPONSE_SIZE_MAX = 16 * 1024 * 1024, /* Only decompression gets a batch this large. */
};

struct receiving {
    struct slice group;
    struct slice topic;
    struct name retry_topic;
    struct target *assigned; /* NULL: any group. */
    bool fifo;
    int64_t attempt_id;
    int64_t invisible_ms;
    uint64_t poll_end_ms;
    uint64_t terminations; /* The session's, when the call began. */
    bool reached;          /* Some group has responded. */
    /* The current round. */
    uint64_t round_ms;
    size_t first;
    size_t visited;
    bool from_retry_topic;
};

static void begin_round(struct call *call);
static void pop_next(struct call *call);

static bool abandoned(const struct call *call)
{
    const struct receiving *receiving = call->work;
    return call_cancelled(call) || call->session->terminations != receiving->terminations;
}

static uint64_t wait_ms(const struct call *call)
{
    const struct receiving *receiving = call->work;
    uint64_t now = gateway_now(call->gateway);
    bool over = abandoned(call) || call->gateway->state >= GATEWAY_FINISHING;
    uint64_t left = over || now >= receiving->poll_end_ms ? 0 : receiving->poll_end_ms - now;
    return left < ROUND_MAX_MS ? left : ROUND_MAX_MS;
}

static void write_message(struct call *call, const struct message *stored,
                          const struct receipt *receipt)
{
    const Pb__ReceiveMessageRequest *request = call->request;
    struct arena arena = {0};
    Pb__ReceiveMessageResponse *frame = PROTO_NEW(&arena, receive_message_response);
    frame->message = translate_from_stored(&arena, stored);
    frame->message->topic->resource_namespace = request->message_queue->topic->resource_namespace;
    Pb__SystemProperties *system = frame->message->system_properties;
    system->receipt_handle = proto_bytes(receipt_format(receipt, &arena));
    system->invisible_duration = proto_time(&arena, (int64_t)receipt->handle.invisible_ms);
    call_write(call, &frame->base);
    arena_close(&arena);
    if (request->auto_renew) {
        lease_begin(&call->session->leases, receipt);
    }
}

static void deliver(struct call *call, const struct command *response)
{
    const struct receiving *receiving = call->work;
    struct receipt receipt = {
        .target = call->target,
        .group = receiving->group,
        .topic = receiving->topic,
        .handle.pop_ms = (uint64_t)field_number(response, "popTime"),
        .handle.invisible_ms = (uint64_t)field_number(response, "invisibleTime"),
        .handle.revive_queue = (int32_t)field_number(response, "reviveQid"),
        .handle.kind = receiving->from_retry_topic ? POP_KIND_RETRY : POP_KIND_TOPIC,
        .handle.broker = name_slice(&call->target->name),
    };
    Pb__ReceiveMessageResponse *frame = PROTO_NEW(&call->arena, receive_message_response);
    frame->status = proto_ok(&call->arena);
    call_write(call, &frame->base);
    struct message stored;
    size_t size;
    for (struct slice rest = response->body; message_decode(rest, &stored, &size) == STATUS_OK;
         rest = slice_from(rest, size)) {
        receipt.handle.queue_id = stored.queue_id;
        receipt.handle.offset = receipt.handle.offset_first = stored.queue_offset;
        receipt.position = stored.physical_offset;
        if (abandoned(call) || call->out.size > RESPONSE_SIZE_MAX ||
            !budget_allows(call->connection, 0)) {
            receipt_return(&receipt);
        } else {
            write_message(call, &stored, &receipt);
        }
    }
    frame->status = NULL;
    frame->delivery_timestamp =
        proto_time(&call->arena, (int64_t)clock_wall_ms(call->gateway->ports->clock));
    call_reply(call, &frame->base);
}

static void on_popped(struct call *call, const struct command *response)
{
    struct receiving *receiving = call->work;
    int32_t code = response->code;
    if (code == RESPONSE_SUCCESS) {
        if (receiving->from_retry_topic) {
            session_link(call->session, call->target)->retry_topic_due_ms = 0;
        }
        deliver(call, response);
        return;
    }
    bool empty = code == RESPONSE_PULL_NOT_FOUND || code == RESPONSE_POLLING_TIMEOUT ||
                 code == RESPONSE_POLLING_FULL;
    if (!empty && !receiving->from_retry_topic && !upstream_unavailable(response)) {
        call_reply_status(call, upstream_status(call, response));
        return;
    }
    receiving->reached = receiving->reached || empty;
    receiving->visited += !receiving->from_retry_topic || upstream_unavailable(response);
    call_wait(call, NULL, 0, pop_next);
}

/* The fields that POP_MESSAGE and NOTIFICATION share. */
static void draft_source(const struct call *call, int32_t code, struct draft *draft)
{
    const Pb__ReceiveMessageRequest *request = call->request;
    const struct receiving *receiving = call->work;
    draft_init(draft, code);
    draft_text(draft, "consumerGroup", receiving->group);
    if (receiving->from_retry_topic) {
        draft_text(draft, "topic", name_slice(&receiving->retry_topic));
        draft_number(draft, "queueId", -1);
        return;
    }
    draft_text(draft, "topic", receiving->topic);
    draft_number(draft, "queueId",
                 receiving->assigned != NULL && receiving->fifo ? request->message_queue->id : -1);
    draft_text(draft, "expType", proto_filter_type(request->filter_expression));
    draft_text(draft, "exp", proto_filter_text(request->filter_expression));
    draft_flag(draft, "order", receiving->fifo);
}

static void pop(struct call *call, struct target *target)
{
    const Pb__ReceiveMessageRequest *request = call->request;
    struct receiving *receiving = call->work;
    struct session_link *link = session_link(call->session, target);
    uint64_t now = gateway_now(call->gateway);
    bool retry = !receiving->from_retry_topic && now >= link->retry_topic_due_ms;
    if (retry) {
        link->retry_topic_due_ms = now + RETRY_TOPIC_PERIOD_MS;
    }
    receiving->from_retry_topic = retry;
    struct draft draft;
    draft_source(call, REQUEST_POP_MESSAGE, &draft);
    draft_number(&draft, "maxMsgNums",
                 request->batch_size < BATCH_SIZE_MAX ? request->batch_size : BATCH_SIZE_MAX);
    draft_number(&draft, "invisibleTime", receiving->invisible_ms);
    draft_number(&draft, "initMode", retry ? 0 : 1);
    draft_number(&draft, "pollTime",
                 receiving->assigned == NULL || retry ? 0 : (int64_t)wait_ms(call));
    draft_number(&draft, "attemptId", receiving->attempt_id);
    upstream_ask(call, target, &draft, on_popped);
}

static void reply_empty(struct call *call)
{
    const struct receiving *receiving = call->work;
    if (receiving->reached) {
        CALL_FAIL(call, MESSAGE_NOT_FOUND, "no new message");
    } else {
        CALL_FAIL(call, HA_NOT_AVAILABLE, "no broker group of this request is available");
    }
}

static void end_round(struct call *call, const struct topic_view *view)
{
    struct receiving *receiving = call->work;
    uint64_t ms = wait_ms(call);
    receiving->from_retry_topic = false;
    if (ms == 0) {
        reply_empty(call);
    } else if (receiving->assigned != NULL) {
        bool early = gateway_now(call->gateway) - receiving->round_ms < ROUND_MIN_MS;
        call_wait(call, NULL, early ? ROUND_MIN_MS : 0, begin_round);
    } else {
        struct draft draft;
        draft_source(call, REQUEST_NOTIFICATION, &draft);
        watch_wait(call, view, &draft, ms, begin_round);
    }
}

static void pop_next(struct call *call)
{
    struct receiving *receiving = call->work;
    const struct catalog *catalog = &call->gateway->catalog;
    if (abandoned(call) || call_remaining_ms(call) == 0) {
        reply_empty(call);
        return;
    }
    const struct topic_view *view = topics_require(call, receiving->topic, TOPIC_CACHED, pop_next);
    if (view == NULL) {
        return;
    }
    bool any_readable = false;
    bool any_healthy = false;
    for (size_t i = 0; i < catalog->count; i++) {
        bool readable = view->shards[catalog->groups[i]->index].readable > 0;
        any_readable = any_readable || readable;
        any_healthy = any_healthy || (readable && !target_avoided(catalog->groups[i]));
    }
    if (!any_readable) {
        CALL_FAIL(call, FORBIDDEN, "topic %s is not readable", view->name.text);
        return;
    }
    for (; receiving->visited < catalog->count; receiving->visited++) {
        struct target *target =
            catalog->groups[(receiving->first + receiving->visited) % catalog->count];
        bool usable =
            view->shards[target->index].readable > 0 && !(any_healthy && target_avoided(target));
        if (receiving->assigned != NULL ? target == receiving->assigned : usable) {
            pop(call, target);
            return;
        }
    }
    end_round(call, view);
}

static void begin_round(struct call *call)
{
    const Pb__ReceiveMessageRequest *request = call->request;
    struct receiving *receiving = call->work;
    if (!budget_congested(call->connection) &&
        !(request->auto_renew && leases_full(&call->session->leases))) {
        receiving->round_ms = gateway_now(call->gateway);
        receiving->first = random_below(&call->gateway->random, call->gateway->catalog.count);
        receiving->visited = 0;
        pop_next(call);
    } else if (wait_ms(call) > 0) {
        call_wait(call, NULL, ROUND_MIN_MS, begin_round);
    } else {
        CALL_FAIL(call, TOO_MANY_REQUESTS, "too many messages are unread or unacknowledged");
    }
}

static void on_group_loaded(struct call *call)
{
    struct receiving *receiving = call->work;
    receiving->fifo = call->session->group.fifo;
    begin_round(call);
}

static struct receiving *receiving_new(struct call *call)
{
    const Pb__ReceiveMessageRequest *request = call->request;
    const Pb__Broker *broker = request->message_queue->broker;
    uint64_t remaining_ms = call_remaining_ms(call);
    uint64_t poll_ms = remaining_ms > LAST_POP_MS ? remaining_ms - LAST_POP_MS : 0;
    int64_t asked_ms = proto_ms(request->long_polling_timeout);
    if (asked_ms >= 0 && (uint64_t)asked_ms < poll_ms) {
        poll_ms = (uint64_t)asked_ms;
    }
    // With an id, repeating an ordered pop recovers messages whose response was lost.
    uint64_t attempt = request->attempt_id.len > 0 ? map_hash(proto_slice(request->attempt_id))
                                                   : random_next(&call->gateway->random);
    struct receiving *receiving = arena_alloc(&call->arena, sizeof *receiving);
    *receiving = (struct receiving){
        .group = proto_name(request->group),
        .topic = proto_name(request->message_queue->topic),
        .attempt_id = (int64_t)(attempt & INT64_MAX),
        .invisible_ms =
            request->auto_renew ? LEASE_INVISIBLE_MS : proto_ms(request->invisible_duration),
        .poll_end_ms = gateway_now(call->gateway) + poll_ms,
        .terminations = call->session->terminations,
    };
    ASSERT(topic_retry_of(receiving->group, &receiving->retry_topic));
    if (request->auto_renew && broker != NULL) {
        receiving->assigned = catalog_find(&call->gateway->catalog, proto_slice(broker->name));
    }
    return receiving;
}

void rpc_receive(struct call *call)
{
    const Pb__ReceiveMessageRequest *request = call->request;
    const Pb__FilterExpression *filter = request->filter_expression;
    if (request->message_queue == NULL) {
        CALL_FAIL(call, ILLEGAL_TOPIC, "the request has no message queue");
        return;
    }
    if (!require_group(call, request->group) ||
        !require_topic(call, request->message_queue->topic)) {
        return;
    }
    struct receiving *receiving = receiving_new(call);
    call->work = receiving;
    if (receiving->invisible_ms <= 0 || receiving->invisible_ms > RECEIPT_INVISIBLE_MAX_MS) {
        CALL_FAIL(call, ILLEGAL_INVISIBLE_TIME, "the invisible duration must be 1 ms to 12 hours");
    } else if (request->long_polling_timeout != NULL &&
               proto_ms(request->long_polling_timeout) < 0) {
        CALL_FAIL(call, ILLEGAL_POLLING_TIME, "the polling time is out of range");
    } else if (filter != NULL && (filter->expression.len > FILTER_SIZE_MAX ||
                                  (unsigned)filter->type > PB__FILTER_TYPE__SQL)) {
        CALL_FAIL(call, ILLEGAL_FILTER_EXPRESSION, "the filter is too long or of an unknown type");
    } else if (request->batch_size <= 0) {
        CALL_FAIL(call, BAD_REQUEST, "the batch size must be positive");
    } else {
        upstream_load_group(call, request->group, on_group_loaded);
    }
}
