/* QueryRoute and QueryAssignment. Any node serves any group, so every queue gets the endpoints that
 * the client itself was configured with. They are right behind any NAT or load balancer. */
#include "broker/grpc/methods/methods.h"
#include "broker/grpc/sessions/consumer_group.h"
#include "broker/grpc/sessions/session.h"
#include "broker/grpc/sessions/topics.h"
#include "broker/grpc/sessions/upstream.h"
#include "broker/grpc/transport/budget.h"

enum { QUEUE_OVERHEAD = 512 /* Bytes of a listed queue, besides what is echoed. */ };

static bool require_endpoints(struct call *call, const Pb__Endpoints *endpoints)
{
    if (endpoints != NULL && endpoints->n_addresses > 0) {
        return true;
    }
    CALL_FAIL(call, ILLEGAL_ACCESS_POINT, "the request has no endpoints");
    return false;
}

static int32_t queue_count(const struct topic_view *view, const struct target *target, bool closed)
{
    const struct shard *shard = &view->shards[target->index];
    int32_t readable = closed ? shard->configured : shard->readable;
    return readable > topic_writable(view, target) ? readable : topic_writable(view, target);
}

/* Such a topic's queues are listed without a permission, as by Apache's proxy. A push consumer then
 * starts, and asks for its assignment until the topic opens. */
static bool is_closed(const struct catalog *catalog, const struct topic_view *view)
{
    for (size_t i = 0; i < catalog->count; i++) {
        if (queue_count(view, catalog->groups[i], false) > 0) {
            return false;
        }
    }
    return true;
}

/* The number of queues; 0 if the call has failed. */
static size_t require_queues(struct call *call, const struct topic_view *view)
{
    const struct catalog *catalog = &call->gateway->catalog;
    bool closed = is_closed(catalog, view);
    size_t count = 0;
    for (size_t i = 0; i < catalog->count; i++) {
        count += (size_t)queue_count(view, catalog->groups[i], closed);
    }
    if (count == 0) {
        CALL_FAIL(call, FORBIDDEN, "topic %s is neither readable nor writable", view->name.text);
    } else if (!budget_allows(call->connection, count * (QUEUE_OVERHEAD + call->request_size))) {
        CALL_FAIL(call, TOO_MANY_REQUESTS, "the response would exceed the memory limit");
        return 0;
    }
    return count;
}

static Pb__MessageQueue *describe(struct call *call, struct topic_view *view,
                                  const struct target *target, int32_t id, Pb__Resource *topic,
                                  Pb__Endpoints *endpoints)
{
    static const Pb__MessageType all[] = {PB__MESSAGE_TYPE__NORMAL, PB__MESSAGE_TYPE__FIFO,
                                          PB__MESSAGE_TYPE__DELAY, PB__MESSAGE_TYPE__TRANSACTION};
    struct shard *shard = &view->shards[target->index];
    bool typed = shard->type != PB__MESSAGE_TYPE__MESSAGE_TYPE_UNSPECIFIED;
    Pb__MessageQueue *queue = PROTO_NEW(&call->arena, message_queue);
    queue->topic = topic;
    queue->id = id;
    bool writable = id < topic_writable(view, target);
    queue->permission = id < shard->readable
                            ? (writable ? PB__PERMISSION__READ_WRITE : PB__PERMISSION__READ)
                            : (writable ? PB__PERMISSION__WRITE : PB__PERMISSION__NONE);
    queue->broker = PROTO_NEW(&call->arena, broker);
    queue->broker->name = proto_bytes(name_slice(&target->name));
    queue->broker->endpoints = endpoints;
    queue->n_accept_message_types = typed ? 1 : sizeof all / sizeof all[0];
    queue->accept_message_types = typed ? &shard->type : (Pb__MessageType *)all;
    return queue;
}

static void reply_route(struct call *call)
{
    const Pb__QueryRouteRequest *request = call->request;
    const struct catalog *catalog = &call->gateway->catalog;
    struct topic_view *view =
        topics_require(call, proto_name(request->topic), TOPIC_FRESH, reply_route);
    size_t count = view == NULL ? 0 : require_queues(call, view);
    if (count == 0) {
        return;
    }
    bool closed = is_closed(catalog, view);
    Pb__QueryRouteResponse *response = PROTO_NEW(&call->arena, query_route_response);
    response->status = proto_ok(&call->arena);
    response->message_queues = arena_array(&call->arena, count, sizeof(Pb__MessageQueue *));
    for (int32_t id = 0; response->n_message_queues < count; id++) {
        for (size_t i = 0; i < catalog->count; i++) {
            const struct target *target = catalog->groups[i];
            if (id < queue_count(view, target, closed)) {
                response->message_queues[response->n_message_queues++] =
                    describe(call, view, target, id, request->topic, request->endpoints);
            }
        }
    }
    call_reply(call, &response->base);
}

void rpc_query_route(struct call *call)
{
    const Pb__QueryRouteRequest *request = call->request;
    if (require_topic(call, request->topic) && require_endpoints(call, request->endpoints)) {
        upstream_authorize(call, "Pub,Sub,Get", request->topic, NULL, reply_route);
    }
}

static void load_group(struct call *call);

/* All members pop from everywhere: from each queue in a FIFO group, else from each broker group. */
static void reply_assignment(struct call *call)
{
    const Pb__QueryAssignmentRequest *request = call->request;
    const struct catalog *catalog = &call->gateway->catalog;
    bool fifo = call->session->group.fifo && call->session->group.lite_topic.size == 0;
    struct topic_view *view =
        topics_require(call, proto_name(request->topic), TOPIC_CACHED, load_group);
    size_t count = view == NULL ? 0 : require_queues(call, view);
    if (count == 0) {
        return;
    }
    Pb__QueryAssignmentResponse *response = PROTO_NEW(&call->arena, query_assignment_response);
    response->status = proto_ok(&call->arena);
    response->assignments = arena_array(&call->arena, count, sizeof(Pb__Assignment *));
    for (size_t i = 0; i < catalog->count; i++) {
        const struct target *target = catalog->groups[i];
        for (int32_t id = 0; id < view->shards[target->index].readable && (fifo || id == 0); id++) {
            Pb__Assignment *assignment = PROTO_NEW(&call->arena, assignment);
            assignment->message_queue =
                describe(call, view, target, fifo ? id : -1, request->topic, request->endpoints);
            response->assignments[response->n_assignments++] = assignment;
        }
    }
    call_reply(call, &response->base);
}

static void load_group(struct call *call)
{
    const Pb__QueryAssignmentRequest *request = call->request;
    consumer_group_load(call, request->group, request->topic, reply_assignment);
}

void rpc_query_assignment(struct call *call)
{
    const Pb__QueryAssignmentRequest *request = call->request;
    if (require_topic(call, request->topic) && require_group(call, request->group) &&
        require_endpoints(call, request->endpoints)) {
        upstream_authorize(call, "Sub", request->topic, request->group, load_group);
    }
}
