/* raftmq-nameserver: options, signals, the loop. */
#include "common/base/file.h"
#include "common/base/json/log_json.h"
#include "common/base/process/descriptors.h"
#include "common/base/process/notify.h"
#include "common/base/rejections.h"
#include "common/base/tls_keys.h"
#include "common/net/process_limits.h"
#include "nameserver/missing_topics.h"
#include "nameserver/monitor.h"
#include "nameserver/nameserver.h"
#include "nameserver/settings.h"

#include <getopt.h>
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

enum { EXIT_USAGE = 2, SIGNAL_COUNT = 3 };

struct program {
    uv_loop_t loop;
    uv_signal_t signals[SIGNAL_COUNT];
    uv_timer_t start_check;
    int argc;
    char **argv;
    struct log log;
    struct config *settings;
    struct nameserver *nameserver;
    struct nameserver_monitor monitor;
};

static const struct option long_options[] = {
    {"config", required_argument, NULL, 'c'},
    {"port", required_argument, NULL, 'p'},
    {"set", required_argument, NULL, 's'},
    {"print-config", no_argument, NULL, 'P'},
    {"check-config", no_argument, NULL, 'C'},
    {"settings", no_argument, NULL, 'S'},
    {"help", no_argument, NULL, 'h'},
    {"version", no_argument, NULL, 'V'},
    {NULL, 0, NULL, 0},
};

/* What the command line says to do. */
enum action {
    ACTION_RUN,
    ACTION_CHECK,
    ACTION_PRINT,
    ACTION_DONE,
    ACTION_USAGE,
    ACTION_BAD_CONFIG
};

static const char usage[] =
    "Usage: raftmq-nameserver [options]\n"
    "\n"
    "Tells RocketMQ and raftmq clients which brokers serve each topic.\n"
    "\n"
    "  -c, --config FILE     read a properties file, such as namesrv.conf\n"
    "  -p, --port PORT       same as --set listenPort=PORT\n"
    "  -s, --set KEY=VALUE   override one setting; may be repeated\n"
    "      --check-config    validate the configuration and exit\n"
    "      --print-config    print the effective configuration and exit\n"
    "      --settings        list all settings with their defaults and exit\n"
    "  -h, --help            show this help\n"
    "      --version         show the version\n"
    "\n"
    "Environment variables such as RAFTMQ_LISTEN_PORT override the file; options override both.\n"
    "SIGTERM and SIGINT stop the nameserver. SIGHUP reloads the log level and the certificates.\n"
    "\n"
    "Exit status: 0 stopped, 1 failed to start, 2 usage error.\n"
    "\n"
    "Settings:\n";

static void print_settings(const struct config *settings)
{
    struct buf keys = {};
    config_help(settings, &keys);
    fputs(buf_text(&keys), stdout);
    buf_close(&keys);
}

static enum status set_port(struct config *settings, const char *port)
{
    struct buf assignment = {};
    buf_printf(&assignment, "listenPort=%s", port);
    enum status status = config_set(settings, buf_text(&assignment));
    buf_close(&assignment);
    return status;
}

/* The file first, whatever the order: the command line overrides it. */
static enum status load_file(struct config *settings, int argc, char **argv)
{
    int option;
    enum status status = STATUS_OK;
    optind = 1;
    while ((option = getopt_long(argc, argv, "c:p:s:h", long_options, NULL)) != -1) {
        if (option == 'c' && status == STATUS_OK) {
            status = config_load(settings, optarg);
        }
    }
    optind = 1;
    return status;
}

static enum action read_options(struct config *settings, int argc, char **argv)
{
    int option;
    enum action action = ACTION_RUN;
    if (load_file(settings, argc, argv) != STATUS_OK ||
        config_load_environment(settings, environ) != STATUS_OK) {
        return ACTION_BAD_CONFIG;
    }
    opterr = 0; // The first pass has complained already.
    while ((option = getopt_long(argc, argv, "c:p:s:h", long_options, NULL)) != -1) {
        enum status status = STATUS_OK;
        switch (option) {
        case 'c':
            break;
        case 'p':
            status = set_port(settings, optarg);
            break;
        case 's':
            status = config_set(settings, optarg);
            break;
        case 'P':
            action = ACTION_PRINT;
            break;
        case 'C':
            action = ACTION_CHECK;
            break;
        case 'S':
            print_settings(settings);
            return ACTION_DONE;
        case 'h':
            fputs(usage, stdout);
            print_settings(settings);
            return ACTION_DONE;
        case 'V':
            printf("raftmq-nameserver %s\n", RAFTMQ_VERSION);
            return ACTION_DONE;
        default:
            return ACTION_USAGE;
        }
        if (status != STATUS_OK) {
            return ACTION_BAD_CONFIG;
        }
    }
    if (tls_keys_load_file(settings) != STATUS_OK) {
        return ACTION_BAD_CONFIG;
    }
    return optind < argc ? ACTION_USAGE : action;
}

static void on_closed(void *context)
{
    struct program *program = context;
    log_info(&program->log, "nameserver stopped", "%s", "");
}

/* Validate the settings and, if they are valid, apply their log level. */
static bool accept_settings(struct config *settings, struct log *log)
{
    const struct nameserver_options options = {.settings = settings, .log = log};
    enum log_level level;
    if (!log_level_parse(config_text(settings, "logLevel"), &level)) {
        config_reject(settings, "logLevel", "use debug, info, warn or error");
        return false;
    }
    if (nameserver_check(&options) != STATUS_OK || log_format_check(settings) != STATUS_OK ||
        http_server_check(settings) != STATUS_OK) {
        return false;
    }
    log->level = level;
    return true;
}

static void reload(struct program *program)
{
    struct config *fresh = nameserver_settings_new(&program->log);
    if (read_options(fresh, program->argc, program->argv) == ACTION_RUN &&
        accept_settings(fresh, &program->log)) {
        config_reload(program->settings, fresh, "logLevel");
        http_server_reload(program->monitor.server);
        log_info(&program->log, "configuration reloaded", "");
    } else {
        log_error(&program->log, "reload failed, the previous settings stay in effect", "");
    }
    config_free(fresh);
}

/* Whether a configuration file is a pipe, which cannot be read again. */
static bool reads_stream(int argc, char **argv)
{
    bool found = false;
    optind = 1;
    for (int option; (option = getopt_long(argc, argv, "c:p:s:h", long_options, NULL)) != -1;) {
        found |= option == 'c' && file_is_stream(optarg);
    }
    return found;
}

/* Reads the configuration and the files that it names, as the next start would. */
static void on_start_check(uv_timer_t *timer)
{
    struct program *program = timer->data;
    struct buf error = {};
    struct log trial = {.level = LOG_ERROR, .trial = &error};
    struct config *fresh = nameserver_settings_new(&trial);
    if (reads_stream(program->argc, program->argv) ||
        (read_options(fresh, program->argc, program->argv) == ACTION_RUN &&
         accept_settings(fresh, &trial))) {
        buf_clear(&error);
    }
    log_start_check(&program->log, buf_slice(&error));
    config_free(fresh);
    buf_close(&error);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct program *program = handle->data;
    if (number == SIGHUP) {
        reload(program);
        return;
    }
    log_info(&program->log, "stopping", "signal=%d", number);
    for (int i = 0; i < SIGNAL_COUNT; i++) {
        uv_close((uv_handle_t *)&program->signals[i], NULL);
    }
    uv_close((uv_handle_t *)&program->start_check, NULL);
    nameserver_monitor_stop(&program->monitor);
    nameserver_close(program->nameserver, on_closed, program);
}

static int run(struct program *program)
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP};
    const struct nameserver_options options = {&program->loop, program->settings, &program->log,
                                               clock_system()};
    log_format_select(program->settings);
    signal(SIGPIPE, SIG_IGN);
    uv_loop_init(&program->loop);
    if (nameserver_new(&options, &program->nameserver) != STATUS_OK) {
        uv_loop_close(&program->loop);
        return EXIT_FAILURE;
    }
    nameserver_fit_host(program->nameserver, process_memory_size(), process_raise_file_limit());
    if (nameserver_listen_external(program->nameserver) != STATUS_OK ||
        nameserver_monitor_start(&program->monitor, program->nameserver) != STATUS_OK) {
        nameserver_close(program->nameserver, on_closed, program);
        uv_run(&program->loop, UV_RUN_DEFAULT);
        uv_loop_close(&program->loop);
        return EXIT_FAILURE;
    }
    for (int i = 0; i < SIGNAL_COUNT; i++) {
        program->signals[i].data = program;
        uv_signal_init(&program->loop, &program->signals[i]);
        uv_signal_start(&program->signals[i], on_signal, numbers[i]);
    }
    uint64_t check_ms = 1000 * (uint64_t)start_check_period_s(MISHAP_MEMORY_MS);
    program->start_check.data = program;
    uv_timer_init(&program->loop, &program->start_check);
    uv_timer_start(&program->start_check, on_start_check, check_ms, check_ms);
    notify_supervisor(&program->log, "READY=1");
    uv_run(&program->loop, UV_RUN_DEFAULT);
    uv_loop_close(&program->loop);
    return EXIT_SUCCESS;
}

int main(int argc, char **argv)
{
    struct program program = {.argc = argc, .argv = argv};
    int code = EXIT_SUCCESS;
    descriptors_fill_standard();
    log_init(&program.log, stderr, LOG_INFO, "nameserver");
    program.settings = nameserver_settings_new(&program.log);
    enum action action = read_options(program.settings, argc, argv);
    if (action == ACTION_USAGE) {
        fprintf(stderr, "Try 'raftmq-nameserver --help'.\n");
        code = EXIT_USAGE;
    } else if (action == ACTION_BAD_CONFIG || ((action == ACTION_RUN || action == ACTION_CHECK) &&
                                               !accept_settings(program.settings, &program.log))) {
        log_error(&program.log, "not started: the configuration has errors", "%s", "");
        code = EXIT_FAILURE;
    } else if (action == ACTION_PRINT) {
        struct buf text = {};
        config_print(program.settings, &text);
        fputs(buf_text(&text), stdout);
        buf_close(&text);
    } else if (action == ACTION_CHECK) {
        puts("The configuration is valid.");
    } else if (action == ACTION_RUN) {
        program.log.rejections = rejections_new(clock_system(), MISHAP_MEMORY_MS);
        code = run(&program);
        rejections_free(program.log.rejections);
    }
    config_free(program.settings);
    return code;
}
