/* Connections of clients, and of replicas that forward. */
#include "broker/host/group_internal.h"
#include "common/base/descriptors.h"

#include <stdlib.h>

enum { IDLE_TIMEOUT_MS = 120000, REJECTION_LOG_PERIOD_MS = 10000 };

struct client_conn {
    struct list link; /* In host->clients. */
    struct group_host *host;
    struct conn *conn;
    struct channel *channel;
};

static void on_conn_command(struct conn *conn, const struct command *command, struct slice frame)
{
    struct client_conn *client = conn_context(conn);
    (void)frame;
    struct channel *channel = client->channel;
    channel->has_cluster_key =
        channel->has_cluster_key || (!channel->from_gateway && conn_has_cluster_key(conn));
    broker_on_command(&client->host->broker, channel, command);
    if (channel->has_cluster_key || channel->principal.kind != PRINCIPAL_ANONYMOUS) {
        conn_admit(conn);
    }
}

static void report_closed(struct group_host *host)
{
    void (*on_closed)(struct group_host *) = host->clients.on_closed;
    if (on_closed != NULL && host->clients.count == 0) {
        host->clients.on_closed = NULL;
        on_closed(host);
    }
}

static void on_conn_close(struct conn *conn, enum status why)
{
    struct client_conn *client = conn_context(conn);
    struct group_host *host = client->host;
    (void)why;
    host->clients.count--;
    descriptor_return_client();
    broker_channel_close(&host->broker, client->channel);
    list_remove(&client->link);
    free(client);
    report_closed(host);
}

static void on_rejected(uv_handle_t *handle)
{
    free(handle);
}

/* Frees the descriptor at once: libuv accepts a whole backlog within one turn. */
static void reject(struct group_host *host, struct listener *listener)
{
    uv_tcp_t *tcp = mem_zalloc(sizeof *tcp);
    uv_tcp_init(&host->loop, tcp);
    uv_accept((uv_stream_t *)&listener->tcp, (uv_stream_t *)tcp);
    uv_close((uv_handle_t *)tcp, on_rejected);
    host->clients.rejected++;
    if (uv_now(&host->loop) >= host->clients.rejection_log_due_ms) {
        host->clients.rejection_log_due_ms = uv_now(&host->loop) + REJECTION_LOG_PERIOD_MS;
        log_warn(&host->log,
                 "rejecting client connections: storage needs the remaining file descriptors",
                 "node_limit=%llu rejected=%llu; raise RLIMIT_NOFILE (LimitNOFILE in systemd)",
                 (unsigned long long)descriptor_budget()->clients,
                 (unsigned long long)host->clients.rejected);
    }
}

void group_on_pending(struct listener *listener)
{
    static const struct conn_events events = {on_conn_command, on_conn_close};
    struct group_host *host = listener->context;
    if (!descriptor_take_client()) {
        reject(host, listener);
        return;
    }
    struct client_conn *client = mem_zalloc(sizeof *client);
    struct conn *conn;
    const struct conn_options options = {
        .events = &events,
        .context = client,
        .log = &host->log,
        .idle_timeout_ms = IDLE_TIMEOUT_MS,
        .reset_on_death = true,
        .tls = host->tls.accepted,
        .tls_only = host->tls.only,
        .gate = host->settings->security.authentication ? &host->access.gate : NULL,
    };
    client->host = host;
    if (conn_accept((uv_stream_t *)&listener->tcp, &options, &conn) != STATUS_OK) {
        descriptor_return_client();
        free(client);
        return;
    }
    host->clients.count++;
    client->channel = broker_channel_open(&host->broker, conn, conn_peer(conn));
    client->conn = conn;
    list_append(&host->clients.connections, &client->link);
    if (host->clients.count > host->settings->connections_max) {
        log_warn(&host->log, "too many connections, closing the newest",
                 "limit=%u; raise maxConnections or look for a client that does not close",
                 host->settings->connections_max);
        conn_close(conn, STATUS_LIMIT);
    }
}

enum status group_clients_open(struct group_host *host)
{
    struct host address = host->group->client_bind;
    list_init(&host->clients.connections);
    enum status status =
        listener_open(&host->clients.listener, &host->loop, address, group_on_pending, host);
    if (status != STATUS_OK) {
        char text[HOST_TEXT_SIZE];
        log_error(&host->log, "cannot listen for clients",
                  "address=%s: check that the port is free; behind NAT, set listenAddress",
                  host_text(address, text));
        return status;
    }
    return STATUS_OK;
}

void group_clients_close(struct group_host *host, void (*on_closed)(struct group_host *host))
{
    struct group_clients *clients = &host->clients;
    ASSERT(clients->on_closed == NULL);
    clients->on_closed = on_closed;
    listener_close(&clients->listener);
    if (clients->vip_open) {
        listener_close(&clients->vip_listener);
        clients->vip_open = false;
    }
    LIST_FOREACH(at, &clients->connections)
    {
        conn_close(CONTAINER_OF(at, struct client_conn, link)->conn, STATUS_SHUTTING_DOWN);
    }
    report_closed(host);
}
