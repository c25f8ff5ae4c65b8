#include "nameserver/monitor.h"

#include "common/http/prometheus.h"
#include "nameserver/nameserver_internal.h"

enum { SAMPLE_MS = 500, STALLED_MS = 5000 };

static void sample(uv_timer_t *timer)
{
    struct nameserver_monitor *monitor = timer->data;
    http_server_reload(monitor->server);
    monitor->brokers = route_table_broker_count(monitor->nameserver->routes);
    monitor->topics = route_table_topic_count(monitor->nameserver->routes);
    monitor->connections = monitor->nameserver->connection_count;
    monitor->certificate_expiry_ms = nameserver_certificate_expiry_ms(monitor->nameserver);
    struct bounds bounds = nameserver_bounds(monitor->nameserver);
    for (size_t i = 0; i < BOUND_COUNT; i++) {
        monitor->used[i] = bounds.of[i].used;
        monitor->limits[i] = bounds.of[i].limit;
    }
    monitor->sampled_ms = clock_monotonic_ms(clock_system());
}

static void put_bounds(struct prometheus *writer, const struct nameserver_monitor *monitor,
                       const _Atomic uint64_t *values)
{
    size_t outer = writer->labels.size;
    for (enum bound bound = 0; bound < BOUND_COUNT; bound++) {
        if (monitor->limits[bound] > 0) {
            prometheus_label(writer, "bound", slice_text(bound_name(bound)));
            prometheus_sample(writer, values[bound]);
            writer->labels.size = outer;
        }
    }
}

static void put_metrics(const struct nameserver_monitor *monitor, struct buf *out)
{
    struct prometheus writer = {.out = out};
    prometheus_label(&writer, "node_type", slice_text("nameserver"));
    prometheus_process(&writer, monitor->started_ms);
    prometheus_family(&writer, "raftmq_nameserver_broker_groups", "Registered broker groups.");
    prometheus_sample(&writer, monitor->brokers);
    prometheus_family(&writer, "raftmq_nameserver_topics", "Topics in the route table.");
    prometheus_sample(&writer, monitor->topics);
    prometheus_family(&writer, "raftmq_nameserver_connections", "Open connections.");
    prometheus_sample(&writer, monitor->connections);
    prometheus_family(
        &writer, "raftmq_certificate_expiry_timestamp_seconds",
        "When the first of the node's TLS certificates expires; 0 without a certificate file.");
    prometheus_sample(&writer, monitor->certificate_expiry_ms / 1000);
    prometheus_rejections(&writer, monitor->nameserver->options.log->rejections);
    prometheus_family(&writer, BOUND_USED_FAMILY);
    put_bounds(&writer, monitor, monitor->used);
    prometheus_family(&writer, BOUND_LIMIT_FAMILY);
    put_bounds(&writer, monitor, monitor->limits);
    buf_close(&writer.labels);
}

/* Serves the HTTP endpoints. /readyz does not wait for routes, because brokers may be unable to
 * reach a nameserver until it is ready. */
static void handle(void *context, const struct http_request *request,
                   struct http_response *response)
{
    const struct nameserver_monitor *monitor = context;
    if (request->post) {
        http_fail(response, HTTP_METHOD_NOT_ALLOWED, "use GET");
    } else if (strcmp(request->path, "/healthz") == 0) {
        buf_put_text(&response->body, "ok\n");
    } else if (strcmp(request->path, "/readyz") == 0) {
        bool ready = clock_monotonic_ms(clock_system()) < monitor->sampled_ms + STALLED_MS;
        response->code = ready ? HTTP_OK : HTTP_UNAVAILABLE;
        buf_put_text(&response->body, ready ? "ok\n" : "stalled\n");
    } else if (strcmp(request->path, "/metrics") == 0) {
        response->type = PROMETHEUS_TYPE;
        put_metrics(monitor, &response->body);
    } else {
        http_fail(response, HTTP_NOT_FOUND,
                  "a nameserver serves /healthz, /readyz and /metrics; brokers serve the console");
    }
}

enum status nameserver_monitor_start(struct nameserver_monitor *monitor,
                                     struct nameserver *nameserver)
{
    struct http_options options = {.config = nameserver->options.settings,
                                   .log = nameserver->options.log,
                                   .handler = handle,
                                   .context = monitor,
                                   .expiry_ms = &nameserver->https_expiry_ms};
    monitor->nameserver = nameserver;
    monitor->started_ms = clock_wall_ms(clock_system());
    monitor->timer.data = monitor;
    sample(&monitor->timer);
    enum status status = host_parse_name(slice_text(config_text(options.config, "bindAddress")), 0,
                                         &options.client_bind);
    if (status != STATUS_OK) {
        return status;
    }
    status = http_server_start(&options, &monitor->server);
    if (monitor->server != NULL) {
        uv_timer_init(nameserver->options.loop, &monitor->timer);
        uv_timer_start(&monitor->timer, sample, SAMPLE_MS, SAMPLE_MS);
    }
    return status;
}

void nameserver_monitor_stop(struct nameserver_monitor *monitor)
{
    if (monitor->server != NULL) {
        http_server_stop(monitor->server);
        monitor->server = NULL;
        uv_close((uv_handle_t *)&monitor->timer, NULL);
    }
}
