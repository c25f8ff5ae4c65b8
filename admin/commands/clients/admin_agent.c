/* raftmq agent: parses the agent's options, opens its ports, and runs it until a signal stops
 * it. */
#include "admin/agent/groups.h"
#include "admin/agent/grpc_relay.h"
#include "admin/agent/metrics.h"
#include "admin/cli.h"
#include "admin/format/progress.h"
#include "common/base/process/notify.h"
#include "common/base/settings/nameserver_list.h"
#include "common/net/tls.h"

#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>

enum {
    NAMESERVER_PORT = 9876,
    GRPC_PORT = 8081,
    PORT_MAX = 65535,
    HOLD_MAX_MS = 15000,
    DRAIN_MAX_MS = 15000
};

struct options {
    const char *nameservers;
    const char *listen;
    const char *gateways;
    const char *grpc_listen;
    const char *http_listen;
    int64_t hold_ms;
    struct cli_tls tls;
    const char *listen_certificate_file;
    const char *listen_key_file;
};

struct process {
    uv_loop_t loop;
    struct log log;
    struct agent_options options;
    struct host grpc_listen;
    struct host http_listen; /* The address for metrics and health checks. Port 0 disables them. */
    struct agent agent;
    /* The relay for gRPC clients. It is open only if relay.agent is set. */
    struct grpc_relay relay;
    struct agent_metrics metrics;
    uv_signal_t signals[2];
    uv_timer_t drain;
    uint64_t drain_until_ms;
};

/* --- Options ------------------------------------------------------------------------------ */

static bool read_host(struct cli *cli, const char *flag, struct slice text, uint32_t port,
                      struct host *host)
{
    // Reject a bare number: it is a port without a host, and not a host name.
    bool named = strspn((const char *)text.data, "0123456789") < text.size;
    if (named &&
        (host_parse(text, host) == STATUS_OK || host_parse_name(text, port, host) == STATUS_OK) &&
        host->port != 0) {
        return true;
    }
    cli_fail(cli, CLI_USAGE, "--%s: expected HOST:PORT, not \"%.*s\"", flag, SLICE_ARGS(text));
    return false;
}

static bool read_servers(struct cli *cli, const char *flag, const char *list, uint32_t port,
                         struct host own, struct agent_servers *servers)
{
    struct slice rest = slice_text(list);
    struct slice item;
    while (servers->count < AGENT_SERVERS_MAX && address_list_next(&rest, &item)) {
        struct host *host = &servers->hosts[servers->count++];
        if (!read_host(cli, flag, item, port, host)) {
            return false;
        }
        bool named = host->name != NULL || own.name != NULL;
        if (host_equals(*host, own) ||
            (named && host->port == own.port && host_is_loopback(*host) && host_is_loopback(own))) {
            cli_fail(cli, CLI_USAGE, "--%s: the agent itself would listen on %.*s", flag,
                     SLICE_ARGS(item));
            return false;
        }
    }
    if (servers->count == 0 || address_list_next(&rest, &item)) {
        cli_fail(cli, CLI_USAGE, "--%s: give 1 to %d addresses, separated by commas", flag,
                 AGENT_SERVERS_MAX);
        return false;
    }
    return true;
}

static bool read_listen(struct cli *cli, const char *text, struct host *listen)
{
    if (!read_host(cli, "listen", slice_text(text), NAMESERVER_PORT, listen)) {
        return false;
    }
    if (listen->name == HOST_ANY || (listen->name == NULL && listen->address == 0)) {
        cli_fail(cli, CLI_USAGE, "--listen: routes name this address, so it cannot be a wildcard");
        return false;
    }
    if (listen->port > PORT_MAX - AGENT_GROUP_PORTS) {
        cli_fail(cli, CLI_USAGE, "--listen: the port is at most %d", PORT_MAX - AGENT_GROUP_PORTS);
        return false;
    }
    return true;
}

static bool read_addresses(struct cli *cli, const struct options *given, struct process *process)
{
    struct agent_options *options = &process->options;
    const char *nameservers =
        given->nameservers != NULL ? given->nameservers : getenv("RAFTMQ_NAMESRV");
    if (!read_listen(cli, given->listen, &options->listen) ||
        !read_servers(cli, "namesrv", nameservers, NAMESERVER_PORT, options->listen,
                      &options->nameservers) ||
        (given->http_listen != NULL &&
         !read_host(cli, "http-listen", slice_text(given->http_listen), 0,
                    &process->http_listen))) {
        return false;
    }
    process->grpc_listen = options->listen;
    process->grpc_listen.port = GRPC_PORT;
    if (given->grpc_listen != NULL && !read_host(cli, "grpc-listen", slice_text(given->grpc_listen),
                                                 GRPC_PORT, &process->grpc_listen)) {
        return false;
    }
    return (given->gateways == NULL && given->grpc_listen == NULL) ||
           read_servers(cli, "grpc", given->gateways, GRPC_PORT, process->grpc_listen,
                        &process->relay.gateways);
}

static bool open_tls(struct cli *cli, const struct options *given, const struct log *log,
                     struct agent_tls *tls)
{
    char why[TLS_WHY_SIZE];
    const struct tls_options accepted = {.server = true,
                                         .certificate_file = given->listen_certificate_file,
                                         .key_file = given->listen_key_file,
                                         .log = log};
    const struct tls_options dialed = {.certificate_file = given->tls.certificate_file,
                                       .key_file = given->tls.key_file,
                                       .trust_file = given->tls.trust_file,
                                       .verify_host = given->tls.verify_host,
                                       .any_name = given->tls.any_name,
                                       .log = log};
    if ((accepted.certificate_file == NULL) != (accepted.key_file == NULL) ||
        (dialed.certificate_file == NULL) != (dialed.key_file == NULL)) {
        cli_fail(cli, CLI_USAGE,
                 "--listen-cert goes with --listen-key, and --tls-cert with --tls-key");
        return false;
    }
    tls->always = cli_tls_is_asked(&given->tls);
    tls->if_signed = !given->tls.off;
    if (tls_new(&accepted, &tls->accepted, why) != STATUS_OK ||
        tls_new(&dialed, &tls->dialed, why) != STATUS_OK) {
        cli_fail(cli, CLI_USAGE, "TLS: %s", why);
        return false;
    }
    return true;
}

/* --- The process -------------------------------------------------------------------------- */

static void stop(struct process *process)
{
    uv_close((uv_handle_t *)&process->signals[0], NULL);
    uv_close((uv_handle_t *)&process->signals[1], NULL);
    uv_close((uv_handle_t *)&process->drain, NULL);
    if (process->relay.agent != NULL) {
        grpc_relay_close(&process->relay);
    }
    agent_close(&process->agent);
}

static void on_drain(uv_timer_t *timer)
{
    struct process *process = timer->data;
    if (agent_drain(&process->agent) || uv_now(&process->loop) >= process->drain_until_ms) {
        log_info(&process->log, "stopping", "unfinished=%zu", process->agent.open_changes);
        stop(process);
    }
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct process *process = handle->data;
    (void)number;
    if (process->drain_until_ms == 0) {
        process->drain_until_ms = uv_now(&process->loop) + DRAIN_MAX_MS;
        uv_timer_start(&process->drain, on_drain, 0, AGENT_TICK_MS);
    }
}

static void watch_signals(struct process *process)
{
    static const int numbers[] = {SIGTERM, SIGINT};
    (void)signal(SIGPIPE, SIG_IGN);
    process->drain.data = process;
    ASSERT(uv_timer_init(&process->loop, &process->drain) == 0);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        process->signals[i].data = process;
        ASSERT(uv_signal_init(&process->loop, &process->signals[i]) == 0);
        uv_signal_start(&process->signals[i], on_signal, numbers[i]);
    }
}

static enum cli_exit fail_to_listen(struct cli *cli, struct host host)
{
    char text[HOST_TEXT_SIZE];
    return cli_fail(cli, CLI_FAILED, "cannot listen on %s: it is in use, or not of this host",
                    host_text(host, text));
}

static enum cli_exit open_other_ports(struct cli *cli, struct process *process)
{
    struct grpc_relay *relay = &process->relay;
    if (relay->gateways.count > 0) {
        relay->agent = &process->agent;
        tls_offer_http2(relay->tls.accepted);
        tls_offer_http2(relay->tls.dialed);
        if (grpc_relay_open(relay, process->grpc_listen) != STATUS_OK) {
            relay->agent = NULL;
            return fail_to_listen(cli, process->grpc_listen);
        }
    }
    return process->http_listen.port == 0 || agent_metrics_start(&process->metrics, &process->agent,
                                                                 process->http_listen) == STATUS_OK
               ? CLI_OK
               : fail_to_listen(cli, process->http_listen);
}

static enum cli_exit serve(struct cli *cli, struct process *process)
{
    char text[HOST_TEXT_SIZE];
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
    if (agent_open(&process->agent, &process->options) != STATUS_OK) {
        return fail_to_listen(cli, process->options.listen);
    }
    watch_signals(process);
    enum cli_exit code = open_other_ports(cli, process);
    if (code == CLI_OK) {
        (void)fprintf(cli->out, "The agent is ready. Nameserver: %s",
                      host_text(process->options.listen, text));
        if (process->relay.agent != NULL) {
            (void)fprintf(cli->out, ", gRPC endpoint: %s", host_text(process->grpc_listen, text));
        }
        (void)fputc('\n', cli->out);
        (void)fflush(cli->out);
        notify_supervisor(&process->log, "READY=1");
    } else {
        stop(process);
    }
    uv_run(&process->loop, UV_RUN_DEFAULT);
    agent_metrics_stop(&process->metrics);
    agent_free(&process->agent);
    return code;
}

static enum cli_exit run_agent(struct cli *cli, const void *options, char **arguments)
{
    const struct options *given = options;
    struct process *process = mem_zalloc(sizeof *process);
    enum cli_exit code = CLI_USAGE;
    (void)arguments;
    progress_end(cli);
    log_init(&process->log, cli->err, LOG_INFO, "agent");
    process->options = (struct agent_options){.loop = &process->loop,
                                              .log = &process->log,
                                              .random = random_system(),
                                              .hold_ms = (uint64_t)given->hold_ms};
    if (read_addresses(cli, given, process) &&
        open_tls(cli, given, &process->log, &process->options.tls) &&
        (process->relay.gateways.count == 0 ||
         open_tls(cli, given, &process->log, &process->relay.tls))) {
        ASSERT(uv_loop_init(&process->loop) == 0);
        code = serve(cli, process);
        (void)uv_loop_close(&process->loop);
    }
    tls_free(process->options.tls.accepted);
    tls_free(process->options.tls.dialed);
    tls_free(process->relay.tls.accepted);
    tls_free(process->relay.tls.dialed);
    free(process);
    return code;
}

#define AT(member) offsetof(struct options, member)

static const struct cli_flag flags[] = {
    {'n', "namesrv", CLI_TEXT, "HOST[:PORT][,...]",
     "the cluster's nameservers (default: $RAFTMQ_NAMESRV)", AT(nameservers), 0, 0},
    {1, "listen", CLI_TEXT, "HOST[:PORT]", "the application's nameserver (default: 127.0.0.1:9876)",
     AT(listen), 0, 0},
    {2, "grpc", CLI_TEXT, "HOST[:PORT][,...]", "the nodes' gRPC endpoints (default: no gRPC)",
     AT(gateways), 0, 0},
    {3, "grpc-listen", CLI_TEXT, "HOST[:PORT]",
     "the application's gRPC endpoint (default: port 8081 of --listen)", AT(grpc_listen), 0, 0},
    {4, "http-listen", CLI_TEXT, "HOST:PORT", "serve /metrics, /healthz and /readyz",
     AT(http_listen), 0, 0},
    {5, "hold", CLI_NUMBER, "MS", "how long a request waits for a master (default: 2500)",
     AT(hold_ms), 200, HOLD_MAX_MS},
    {6, "tls", CLI_SWITCH, NULL, "use TLS to all servers; implied by the other --tls options",
     AT(tls.on), 0, 0},
    {13, "no-tls", CLI_SWITCH, NULL, "pass signed requests on in cleartext, to servers without TLS",
     AT(tls.off), 0, 0},
    {7, "tls-trust", CLI_TEXT, "FILE", "CA bundle, PEM (default: no verification)",
     AT(tls.trust_file), 0, 0},
    {8, "tls-cert", CLI_TEXT, "FILE", "client certificate, PEM", AT(tls.certificate_file), 0, 0},
    {9, "tls-key", CLI_TEXT, "FILE", "client key, PEM", AT(tls.key_file), 0, 0},
    {10, "tls-verify-host", CLI_SWITCH, NULL, "without --tls-trust, verify by the system's CAs",
     AT(tls.verify_host), 0, 0},
    {14, "tls-any-name", CLI_SWITCH, NULL,
     "with --tls-trust, accept a certificate for another host", AT(tls.any_name), 0, 0},
    {11, "listen-cert", CLI_TEXT, "FILE",
     "certificate shown to applications, PEM (default: self-signed)", AT(listen_certificate_file),
     0, 0},
    {12, "listen-key", CLI_TEXT, "FILE", "its key, PEM", AT(listen_key_file), 0, 0},
    {},
};

static const struct options defaults = {.listen = "127.0.0.1", .hold_ms = AGENT_HOLD_DEFAULT_MS};

const struct cli_command agent_commands[] = {
    {
        .noun = "agent",
        .verb = "",
        .arguments = "",
        .summary = "Hide failovers from the applications on this host",
        .notes =
            "An application uses the agent as its nameserver or gRPC endpoint, with its own "
            "credentials.\n"
            "The agent follows leaders and repeats unanswered requests. It runs until SIGTERM.\n",
        .flags = flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .local = true,
        .run = run_agent,
    },
    {.noun = NULL},
};
