/* raftmq-broker: options, settings, signals. */
#include "broker/core/config/settings_floating.h"
#include "broker/features/backup/backup.h"
#include "broker/features/mirror/mirror.h"
#include "broker/features/record/record.h"
#include "broker/grpc/service.h"
#include "broker/host/address_watcher.h"
#include "broker/host/allocator.h"
#include "broker/host/clients/own_address.h"
#include "broker/host/floating/keepalived_file.h"
#include "broker/host/node.h"
#include "broker/host/node_view.h"
#include "broker/host/tickler.h"
#include "broker/http/service.h"
#include "common/base/buf.h"
#include "common/base/config.h"
#include "common/base/decimal.h"
#include "common/base/file.h"
#include "common/base/json/log_json.h"
#include "common/base/process/descriptors.h"
#include "common/base/process/notify.h"
#include "common/base/rejections.h"
#include "common/net/process_limits.h"

#include <getopt.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>
#include <uv.h>

enum { EXIT_USAGE = 2, OVERRIDES_MAX = 64 };

static const char usage[] =
    "Usage: raftmq-broker [-c FILE] [--set KEY=VALUE]... [-n ADDR[;ADDR...]]\n"
    "\n"
    "Runs one node of a raftmq cluster: a replica of each of its broker groups.\n"
    "\n"
    "  -c, --config FILE     read a properties file, such as RocketMQ's broker.conf\n"
    "  -n, --namesrv ADDRS   same as --set namesrvAddr=ADDRS\n"
    "  -s, --set KEY=VALUE   override one setting; may be repeated\n"
    "      --check-config    validate the configuration and exit\n"
    "      --print-config    print the effective configuration and exit\n"
    "      --settings        list all settings with their defaults and exit\n"
    "      --write-keepalived[=FILE]\n"
    "                        configure keepalived for floatingAddresses on this host, and exit\n"
    "                        (default: " KEEPALIVED_FILE ")\n"
    "  -h, --help            show this help\n"
    "  -V, --version         show the version\n"
    "\n"
    "Environment variables such as RAFTMQ_NODE_ID override the file; options override both.\n"
    "SIGTERM and SIGINT hand over leadership and stop the node. SIGHUP reloads the log level,\n"
    "namesrvAddr, the retention settings and the certificates.\n"
    "\n"
    "Exit status: 0 stopped, 1 failed to start, 2 usage error, 70 fatal error (a disk, log or\n"
    "store failed, or an address could not be bound during the first start).\n";

enum action { ACTION_RUN, ACTION_CHECK, ACTION_PRINT, ACTION_KEEPALIVED };

struct options {
    enum action action;
    const char *config;
    const char *keepalived_file;
    const char *dev_faults; /* SEED:PERCENT */
    bool dev_clock;
    const char *overrides[OVERRIDES_MAX];
    size_t override_count;
    char namesrv[2 * CONFIG_VALUE_MAX];
};

static int print_settings(void)
{
    struct buf text = {};
    settings_help(&text);
    fwrite(text.data, 1, text.size, stdout);
    buf_close(&text);
    return EXIT_SUCCESS;
}

enum {
    OPTION_SETTINGS = 256,
    OPTION_CHECK,
    OPTION_PRINT,
    OPTION_FAULTS,
    OPTION_CLOCK,
    OPTION_KEEPALIVED
};

/* -1: go on; otherwise the exit status. */
static int parse(int argc, char **argv, struct options *options)
{
    static const struct option longs[] = {
        {"config", required_argument, NULL, 'c'},
        {"namesrv", required_argument, NULL, 'n'},
        {"set", required_argument, NULL, 's'},
        {"settings", no_argument, NULL, OPTION_SETTINGS},
        {"check-config", no_argument, NULL, OPTION_CHECK},
        {"print-config", no_argument, NULL, OPTION_PRINT},
        {"dev-faults", required_argument, NULL, OPTION_FAULTS},
        {"dev-clock", no_argument, NULL, OPTION_CLOCK},
        {"write-keepalived", optional_argument, NULL, OPTION_KEEPALIVED},
        {"help", no_argument, NULL, 'h'},
        {"version", no_argument, NULL, 'V'},
        {NULL, 0, NULL, 0},
    };
    int option;
    while ((option = getopt_long(argc, argv, "c:n:s:hV", longs, NULL)) != -1) {
        if ((option == 's' || option == 'n') && options->override_count == OVERRIDES_MAX) {
            fprintf(stderr, "raftmq-broker: more than %d settings\n", OVERRIDES_MAX);
            return EXIT_USAGE;
        }
        switch (option) {
        case 'c':
            options->config = optarg;
            break;
        case 'n':
            snprintf(options->namesrv, sizeof options->namesrv, "namesrvAddr=%s", optarg);
            options->overrides[options->override_count++] = options->namesrv;
            break;
        case 's':
            options->overrides[options->override_count++] = optarg;
            break;
        case OPTION_CHECK:
            options->action = ACTION_CHECK;
            break;
        case OPTION_PRINT:
            options->action = ACTION_PRINT;
            break;
        case OPTION_KEEPALIVED:
            options->action = ACTION_KEEPALIVED;
            options->keepalived_file = optarg != NULL ? optarg : KEEPALIVED_FILE;
            break;
        case OPTION_FAULTS:
            options->dev_faults = optarg;
            break;
        case OPTION_CLOCK:
            options->dev_clock = true;
            break;
        case OPTION_SETTINGS:
            return print_settings();
        case 'h':
            fputs(usage, stdout);
            return EXIT_SUCCESS;
        case 'V':
            puts("raftmq-broker " RAFTMQ_VERSION);
            return EXIT_SUCCESS;
        default:
            fputs("Try raftmq-broker --help\n", stderr);
            return EXIT_USAGE;
        }
    }
    if (optind < argc) {
        fprintf(stderr, "raftmq-broker: unexpected argument '%s'\n", argv[optind]);
        return EXIT_USAGE;
    }
    return -1;
}

/* What is left for the broker groups and their clients; 0: not known. */
static uint64_t descriptors_left(const struct settings *settings)
{
    enum { FOR_RECORD = 64 };    // The steward, and the metadata group with its few files.
    enum { FOR_MACHINERY = 16 }; // The loop pool, and shared links with four other nodes.
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return 0;
    }
    uint64_t taken = FOR_MACHINERY + http_service_descriptors(settings) +
                     (settings->metadata_offset != 0 ? FOR_RECORD : 0);
    return limit.rlim_cur > taken ? limit.rlim_cur - taken : 1;
}

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static bool load(const struct options *options, bool starting, struct settings *settings,
                 const struct log *log)
{
    const struct settings_sources sources = {
        .path = options->config,
        .environment = environ,
        .overrides = options->overrides,
        .override_count = options->override_count,
        .exists = exists,
        .on_read = starting ? log_format_select : NULL, // The checks already log warnings.
    };
    if (settings_read(settings, &sources, log) != STATUS_OK) {
        return false;
    }
    if (node_check(settings, log) != STATUS_OK || log_format_check(settings->config) != STATUS_OK ||
        http_service_check(settings, log) != STATUS_OK ||
        grpc_service_check(settings) != STATUS_OK) {
        settings_close(settings);
        return false;
    }
    if (settings->floating.count > 0) {
        struct topology *topology = topology_file_load(settings, NULL);
        settings_warn_floating(settings, topology, log);
        free(topology);
    }
    return true;
}

static bool is_child_of_cli(void)
{
    char link[64];
    char own[PATH_MAX];
    char parent[PATH_MAX];
    snprintf(link, sizeof link, "/proc/%d/exe", (int)getppid());
    return realpath("/proc/self/exe", own) != NULL && realpath(link, parent) != NULL &&
           slice_starts_with(slice_text(own), parent) &&
           strcmp(own + strlen(parent), "-broker") == 0;
}

static bool take_dev_faults(const char *text, struct settings *settings, const struct log *log)
{
    int64_t seed = 0;
    int64_t percent = 0;
    if (text == NULL) {
        return true;
    }
    struct slice first = slice_of(text, strcspn(text, ":"));
    bool allowed = is_child_of_cli() && text[first.size] == ':' && decimal_parse(first, &seed) &&
                   decimal_parse(slice_text(text + first.size + 1), &percent);
    for (size_t i = 0; i < settings->node_count; i++) {
        allowed = allowed && settings->nodes[i].client_host.address == INADDR_LOOPBACK;
    }
    if (!allowed) {
        log_error(log, "only `raftmq dev --faults` can inject faults", "");
    }
    settings->dev_faults = (struct dev_faults){(uint64_t)seed, (uint32_t)percent};
    return allowed;
}

static int report(const struct settings *settings, enum action action)
{
    struct buf text = {};
    if (action == ACTION_PRINT) {
        config_print_file(settings->config, &text);
    } else {
        buf_put_text(&text, "The configuration is valid.\n");
    }
    bool written = fputs(buf_text(&text), stdout) >= 0 && fflush(stdout) == 0;
    buf_close(&text);
    return written ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int write_keepalived(const struct settings *settings, const char *path)
{
    struct topology *topology = topology_file_load(settings, NULL);
    struct buf error = {};
    bool written = keepalived_file_write(settings, topology, path, &error);
    if (written) {
        printf("Wrote %s\n", path);
    }
    if (error.size > 0) {
        fprintf(stderr, "raftmq-broker: %s\n", buf_text(&error));
    }
    buf_close(&error);
    free(topology);
    return written ? EXIT_SUCCESS : EXIT_FAILURE;
}

/* Certificates are only validated here: each group reads changed files for its next handshake. */
static void reload(const struct options *options, struct settings *settings, struct node *node,
                   struct log *log)
{
    struct settings fresh;
    if (!load(options, false, &fresh, log)) {
        log_error(log, "reload failed, the previous settings stay in effect", "");
        return;
    }
    log->level = LOG_INFO; // The operator asked, so report the result at any level.
    settings_reload(settings, &fresh);
    node_reloaded(node, &(struct reload_report){.fresh = fresh.config, .log = log});
    settings_close(&fresh);
    log_info(log, "configuration reloaded", "");
    log->level = settings->log_level;
}

/* Reads the configuration and the files that it names, as the next start would. A configuration
 * from a pipe cannot be read again. */
static void check_next_start(const struct options *options, const struct log *log)
{
    struct buf error = {};
    struct log trial = {.level = LOG_ERROR, .trial = &error};
    struct settings fresh;
    if (options->config != NULL && file_is_stream(options->config)) {
        return;
    }
    if (load(options, false, &fresh, &trial)) {
        settings_close(&fresh);
        buf_clear(&error);
    }
    log_start_check(log, buf_slice(&error));
    buf_close(&error);
}

/* Offset message ids hold an IPv4 address, to which tools connect to fetch the message. */
static void resolve_store_host(struct settings *settings)
{
    uint32_t address = own_address(settings);
    for (size_t i = 0; i < settings->node_count; i++) {
        if (settings->nodes[i].id == settings->node_id) {
            settings->nodes[i].client_host.address = address;
        }
    }
}

static int serve(const struct options *options, struct settings *settings, struct node_board *board,
                 const sigset_t *signals, struct log *log)
{
    struct node *node;
    struct http_service *http;
    struct grpc_service *grpc;
    struct mirror_thread *mirror = NULL;
    struct address_watcher *watcher;
    struct tickler *tickler = NULL;
    struct node_view *view = NULL;
    int signal_number;
    // HTTP starts first and stops last, so that probes get a response during a long recovery.
    if (http_service_start(settings, board, log, &http) != STATUS_OK ||
        node_start(settings, board, descriptors_left(settings), log, &node) != STATUS_OK) {
        http_service_stop(http);
        return EXIT_FAILURE;
    }
    if (grpc_service_start(settings, board, http_service_gateway_stats(http), &grpc) != STATUS_OK ||
        mirror_thread_start(settings, board, http_service_mirror_stats(http), &mirror) !=
            STATUS_OK ||
        tickler_start(settings, board, &tickler) != STATUS_OK ||
        address_watcher_start(settings, board, &watcher) != STATUS_OK) {
        tickler_stop(tickler);
        mirror_thread_stop(mirror);
        grpc_service_stop(grpc);
        node_stop(node);
        http_service_stop(http);
        return EXIT_FAILURE;
    }
    http_service_set_unready(http, NULL);
    node_board_follow(board, &view);
    log_info(log, "node started", "node=%llu groups=%zu version=" RAFTMQ_VERSION,
             (unsigned long long)settings->node_id, view->plan.hosted);
    node_view_release(view);
    notify_supervisor(log, "READY=1");
    unsigned waited_s = 0;
    while ((signal_number = allocator_await_signal(signals, &waited_s)) == 0 ||
           signal_number == SIGHUP) {
        if (signal_number == SIGHUP) {
            reload(options, settings, node, log);
        } else if (waited_s % start_check_period_s(settings->finding_delay_ms) == 0) {
            check_next_start(options, log);
        }
        http_service_reload(http);
    }
    http_service_set_unready(http, "stopping");
    notify_supervisor(log, "STOPPING=1");
    log_info(log, "stopping", "signal=%d", signal_number);
    address_watcher_stop(watcher);
    tickler_stop(tickler);
    mirror_thread_stop(mirror);
    grpc_service_stop(grpc);
    node_stop(node);
    http_service_stop(http);
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct options options = {};
    struct settings settings;
    struct log log;
    sigset_t signals;

    descriptors_fill_standard();
    if (argc > 1 && tools_are_asked(argv[1])) {
        return tools_main(argc - 1, argv + 1);
    }
    int status = parse(argc, argv, &options);
    if (status >= 0) {
        return status;
    }
    log_init(&log, stderr, LOG_INFO, "raftmq-broker");
    if (!load(&options, options.action == ACTION_RUN, &settings, &log)) {
        return EXIT_FAILURE;
    }
    if (!take_dev_faults(options.dev_faults, &settings, &log)) {
        settings_close(&settings);
        return EXIT_FAILURE;
    }
    if (options.action != ACTION_RUN) {
        status = options.action == ACTION_KEEPALIVED
                     ? write_keepalived(&settings, options.keepalived_file)
                 : node_check_archive(&settings, &log) == STATUS_OK
                     ? report(&settings, options.action)
                     : EXIT_FAILURE;
        settings_close(&settings);
        return status;
    }
    log.level = settings.log_level;
    settings.dev_clock = options.dev_clock;
    settings_fit_host(&settings, process_memory_size(), process_raise_file_limit());
    allocator_tune(&settings);
    // Before any thread starts, so that all inherit it and only serve() sees them.
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigaddset(&signals, SIGINT);
    sigaddset(&signals, SIGHUP);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    signal(SIGPIPE, SIG_IGN);

    resolve_store_host(&settings);
    struct node_board *board =
        node_board_new(&settings, http_service_enabled(&settings) || settings.floating.count > 0);
    log.rejections = node_board_signals(board)->rejections;
    status = serve(&options, &settings, board, &signals, &log);
    node_board_free(board);
    settings_close(&settings);
    return status;
}
