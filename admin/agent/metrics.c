#include "admin/agent/metrics.h"

#include "common/base/clock.h"
#include "common/base/settings/http_keys.h"
#include "common/http/prometheus.h"
#include "common/http/server.h"

static void put_metrics(const struct agent_metrics *metrics, struct buf *out)
{
    struct prometheus writer = {.out = out};
    prometheus_label(&writer, "node_type", slice_text("agent"));
    prometheus_process(&writer, metrics->started_ms);
#define PUT(name, help)                                                                            \
    prometheus_family(&writer, "raftmq_agent_" #name, help);                                       \
    prometheus_sample(&writer, metrics->stats->name);
    AGENT_STATS(PUT)
    buf_close(&writer.labels);
}

static void handle(void *context, const struct http_request *request,
                   struct http_response *response)
{
    const struct agent_metrics *metrics = context;
    bool asks_ready = strcmp(request->path, "/readyz") == 0;
    if (request->post) {
        http_fail(response, HTTP_METHOD_NOT_ALLOWED, "use GET");
    } else if (strcmp(request->path, "/metrics") == 0) {
        response->type = PROMETHEUS_TYPE;
        put_metrics(metrics, &response->body);
    } else if (asks_ready && metrics->stats->broker_groups == 0) {
        http_fail(response, HTTP_UNAVAILABLE, "no nameserver has named a broker group yet");
    } else if (asks_ready || strcmp(request->path, "/healthz") == 0) {
        buf_put_text(&response->body, "ok\n");
    } else {
        http_fail(response, HTTP_NOT_FOUND, "an agent serves /healthz, /readyz and /metrics");
    }
}

enum status agent_metrics_start(struct agent_metrics *metrics, const struct agent *agent,
                                struct host listen)
{
    static const struct config_key keys[] = {HTTP_KEYS};
    char port[32];
    (void)snprintf(port, sizeof port, "httpPort=%u", listen.port);
    metrics->stats = &agent->stats;
    metrics->started_ms = clock_wall_ms(clock_system());
    metrics->config = config_new(keys, sizeof keys / sizeof keys[0], agent->options.log);
    const struct http_options options = {
        metrics->config, agent->options.log, listen, handle, metrics, NULL};
    enum status status = config_set(metrics->config, port);
    if (status != STATUS_OK) {
        return status;
    }
    return http_server_start(&options, &metrics->server);
}

void agent_metrics_stop(struct agent_metrics *metrics)
{
    http_server_stop(metrics->server);
    if (metrics->config != NULL) {
        config_free(metrics->config);
    }
}
