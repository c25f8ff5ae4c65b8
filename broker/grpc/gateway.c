#include "broker/grpc/gateway.h"
#include "broker/grpc/deliveries/leases.h"
#include "broker/grpc/links/probes.h"
#include "broker/grpc/methods/methods.h"
#include "broker/grpc/sessions/nodes.h"
#include "broker/grpc/sessions/session.h"
#include "broker/grpc/sessions/topics.h"
#include "broker/grpc/transport/http2.h"
#include "common/base/min_max.h"

enum { SWEEP_PERIOD_MS = 1000, ANNOUNCE_MS = 500, FINISH_MAX_MS = 2000, DRAIN_TURN_MS = 20 };

static const struct gateway_handlers handlers = {
    .find_method = method_find,
    .run_call = method_run,
    .count_call = method_count,
    .count_error = method_count_error,
    .detach_call = session_detach,
    .close_connection = sessions_disconnect,
    .check_transaction = recover_orphaned_transaction,
};

void gateway_init(struct gateway *gateway, const struct gateway_ports *ports,
                  const struct settings *settings, struct random random)
{
    *gateway = (struct gateway){
        .ports = ports, .handlers = &handlers, .settings = settings, .random = random};
    numbering_init(&gateway->numbering, random.state ^ clock_wall_ms(ports->clock));
    list_init(&gateway->connections);
    list_init(&gateway->unflushed);
    list_init(&gateway->leases);
    list_init(&gateway->grants);
    list_init(&gateway->shortcuts);
    list_init(&gateway->jobs_waiting);
    list_init(&gateway->jobs_running);
    catalog_init(&gateway->catalog, ports, settings);
    nodes_open(gateway);
}

static void sweep(struct gateway *gateway)
{
    catalog_refresh(&gateway->catalog);
    for (size_t i = 0; i < gateway->catalog.known_count; i++) {
        struct target *target = gateway->catalog.known[i];
        probes_begin_round(target);
        if (gateway->session_count > 0) {
            probes_watch(target, &target->link);
        }
    }
    topics_expire(gateway);
    leases_renew(gateway);
    LIST_FOREACH(at, &gateway->connections)
    {
        struct connection *connection = CONTAINER_OF(at, struct connection, in_gateway);
        sessions_expire(connection);
        sessions_watch_links(connection);
        http2_sweep(connection);
    }
}

static void continue_drain(struct gateway *gateway, uint64_t now)
{
    bool over = now >= gateway->state_end_ms || list_empty(&gateway->connections);
    if (gateway->state == GATEWAY_ANNOUNCING && over) {
        gateway->state = GATEWAY_FINISHING;
        gateway->state_end_ms = now + FINISH_MAX_MS;
        LIST_FOREACH(at, &gateway->connections)
        {
            struct connection *connection = CONTAINER_OF(at, struct connection, in_gateway);
            http2_go_away(connection);
            calls_wake_long_polls(connection);
        }
    } else if (gateway->state == GATEWAY_FINISHING &&
               (over || (gateway->running_calls == 0 && list_empty(&gateway->unflushed)))) {
        gateway_disconnect(gateway);
    }
}

uint64_t gateway_turn(struct gateway *gateway)
{
    uint64_t now = gateway_now(gateway);
    if (now >= gateway->sweep_ms && gateway->state != GATEWAY_CLOSING) {
        gateway->sweep_ms = now + SWEEP_PERIOD_MS;
        sweep(gateway);
    }
    gateway->unpack_left = ITERATION_UNPACK_MAX;
    calls_run_due(gateway);
    LIST_FOREACH(at, &gateway->unflushed)
    {
        http2_flush(CONTAINER_OF(at, struct connection, in_unflushed));
    }
    if (gateway->ports->stats != NULL) {
        gateway->ports->stats->clients = gateway->session_count;
        gateway->ports->stats->buffered_bytes = gateway->held;
    }
    continue_drain(gateway, now);
    uint64_t latest = gateway->state == GATEWAY_SERVING ? gateway->sweep_ms : now + DRAIN_TURN_MS;
    latest = u64_min(latest, shortcuts_check(gateway));
    const struct heap_node *first = heap_first(&gateway->timers);
    uint64_t due = first != NULL && first->due < latest ? first->due : latest;
    return due > now ? due - now : 0;
}

void gateway_drain(struct gateway *gateway)
{
    ASSERT(gateway->state == GATEWAY_SERVING);
    gateway->state = GATEWAY_ANNOUNCING;
    gateway->state_end_ms = gateway_now(gateway) + ANNOUNCE_MS;
    LIST_FOREACH(at, &gateway->connections)
    {
        http2_announce_shutdown(CONTAINER_OF(at, struct connection, in_gateway));
    }
}

static bool has_unary_call(const struct connection *connection)
{
    LIST_FOREACH(at, &connection->calls)
    {
        const struct call *call = CONTAINER_OF(at, struct call, in_connection);
        if (call->method != NULL && call->method->kind == METHOD_UNARY) {
            return true;
        }
    }
    return false;
}

bool gateway_dismiss(struct gateway *gateway, floating_set addresses)
{
    bool busy = false;
    LIST_FOREACH(at, &gateway->connections)
    {
        struct connection *connection = CONTAINER_OF(at, struct connection, in_gateway);
        if ((connection->dialed & addresses) == 0) {
            continue;
        }
        if (!connection->leaving) {
            connection->leaving = true;
            http2_dismiss(connection);
            calls_wake_long_polls(connection);
        }
        busy = busy || has_unary_call(connection);
    }
    return busy;
}

void gateway_disconnect(struct gateway *gateway)
{
    gateway->state = GATEWAY_CLOSING;
    LIST_FOREACH(at, &gateway->connections)
    {
        gateway->ports->disconnect(CONTAINER_OF(at, struct connection, in_gateway)->transport);
    }
    nodes_disconnect(gateway);
    for (size_t i = 0; i < gateway->catalog.known_count; i++) {
        probes_disconnect(gateway->catalog.known[i]);
    }
    catalog_disconnect(&gateway->catalog);
}

void gateway_close(struct gateway *gateway)
{
    ASSERT(gateway->state == GATEWAY_CLOSING && list_empty(&gateway->connections));
    ASSERT(list_empty(&gateway->jobs_running) && list_empty(&gateway->jobs_waiting));
    ASSERT(gateway->held == 0 && gateway->session_count == 0 && gateway->lease_count == 0);
    topics_expire(gateway);
    ASSERT(gateway->topics.count == 0);
    map_close(&gateway->topics);
    heap_close(&gateway->timers);
    nodes_close(gateway);
    for (size_t i = 0; i < gateway->catalog.known_count; i++) {
        probes_close(gateway->catalog.known[i]);
    }
    catalog_close(&gateway->catalog);
}
