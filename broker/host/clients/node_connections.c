#include "broker/host/clients/node_connections.h"

#include "common/base/clock.h"
#include "common/base/random.h"

#include <stdlib.h>
#include <uv.h>

struct node_connections {
    const struct floating_signals *signals;
    uv_mutex_t lock;
    struct connection_list *list;
};

struct node_connections *node_connections_new(const struct floating_list *addresses,
                                              const struct floating_signals *signals)
{
    if (addresses->count == 0) {
        return NULL;
    }
    struct random random = random_system();
    struct node_connections *connections = mem_zalloc(sizeof *connections);
    connections->signals = signals;
    connections->list = connection_list_new(addresses, random_next(&random) | 1);
    ASSERT(uv_mutex_init(&connections->lock) == 0);
    return connections;
}

void node_connections_free(struct node_connections *connections)
{
    if (connections != NULL) {
        connection_list_free(connections->list);
        uv_mutex_destroy(&connections->lock);
        free(connections);
    }
}

connection_ticket node_connections_add(struct node_connections *connections, struct host own,
                                       struct host client)
{
    const struct floating_connection connection = {.address = own.address,
                                                   .port = (uint16_t)own.port,
                                                   .client_address = client.address,
                                                   .client_port = (uint16_t)client.port};
    uv_mutex_lock(&connections->lock);
    connection_ticket ticket = connection_list_add(connections->list, connection);
    uv_mutex_unlock(&connections->lock);
    return ticket;
}

void node_connections_remove(struct node_connections *connections, connection_ticket ticket)
{
    if (ticket == 0) {
        return;
    }
    uint64_t now = clock_monotonic_ms(clock_system());
    floating_set held = connections->signals->held;
    bool sure = floating_surely_held(connections->signals, held, now);
    uv_mutex_lock(&connections->lock);
    connection_list_remove(connections->list, ticket, sure ? held : 0, now);
    uv_mutex_unlock(&connections->lock);
}

enum status node_connections_report(struct node_connections *connections, struct slice cursor,
                                    struct buf *out)
{
    if (connections == NULL) {
        return STATUS_NOT_SUPPORTED;
    }
    uint64_t now = clock_monotonic_ms(clock_system());
    uv_mutex_lock(&connections->lock);
    enum status status =
        connection_list_report(connections->list, cursor, connections->signals->held, now, out);
    uv_mutex_unlock(&connections->lock);
    return status;
}
