/* raftmq dev: a cluster on loopback or in one container, run as child processes until Ctrl-C. */
#include "admin/cluster/replica_status.h"
#include "admin/commands/dev/dev_faults.h"
#include "admin/commands/dev/dev_layout.h"
#include "admin/commands/dev/dev_logs.h"
#include "admin/commands/dev/dev_settings.h"
#include "admin/commands/dev/dev_topics.h"
#include "admin/format/output.h"
#include "admin/format/progress.h"
#include "admin/format/terminal.h"
#include "admin/profile_advice.h"
#include "common/base/clock.h"
#include "common/base/file.h"
#include "common/base/process/program_path.h"
#include "common/net/listen_socket.h"
#include "common/net/process_limits.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define MOUNTED_CONFIG "/etc/raftmq/broker.conf"

enum {
    SLOW_START_MS = 30000,
    TOPICS_TIMEOUT_MS = 10000,
    POLL_MS = 100,
    STARTING_POLL_MS = 25,
    RESTART_DELAY_MS = 5000,
    STOP_TIMEOUT_MS = 15000,
    EXIT_NOT_EXECUTED = 127,
};

struct child {
    char name[16];
    pid_t pid;         /* 0 while the child process is not running. */
    uint64_t start_ms; /* The monotonic time at which to start or restart the child process. */
    long shown;        /* Bytes of its log that have been scanned. */
};

struct dev {
    struct cli *cli;
    const struct dev_options *options;
    char programs[PATH_MAX];
    char data[PATH_MAX];
    char nameserver[HOST_TEXT_SIZE];
    char published[HOST_TEXT_SIZE]; /* As the leader reports it, perhaps from an earlier run. */
    sigset_t stop_signals;
    struct cli client;           /* How to connect to the cluster. Only its copies do. */
    uint64_t topics_deadline_ms; /* Monotonic; 0 before the first attempt to create them. */
    bool start_failed;
    bool ready;
    int ready_mark;       /* A descriptor for deploy/docker/healthcheck to find, or -1. */
    sigset_t kill_signal; /* Asks for the death of the first broker group's leader. */
    bool kill_wanted;
    struct dev_fault_plan faults;
    /* Index 0 is the nameserver; the nodes follow, indexed by id. */
    struct child children[1 + MEMBERS_MAX];
};

/* --- Preparing ---------------------------------------------------------------------------- */

/* Fails if the port is in use. Without this check, another cluster on the same ports could be
 * mistaken for the new one. */
static bool port_free(struct dev *dev, int port, const char *flag)
{
    uint32_t bound;
    int fd =
        listen_socket((struct host){.address = INADDR_LOOPBACK, .port = (uint32_t)port}, 1, &bound);
    if (fd < 0) {
        cli_fail(dev->cli, CLI_FAILED, "cannot use port %d: %s; choose another with %s", port,
                 strerror(errno), flag);
        return false;
    }
    close(fd);
    return true;
}

static bool ports_free(struct dev *dev)
{
    bool usable = port_free(dev, (int)dev->options->port, "--port");
    for (int node = 1; node <= dev->options->nodes; node++) {
        for (int group = 0; usable && group < dev_group_count(dev->options); group++) {
            int port = dev_client_port(dev->options, node, group);
            usable = port_free(dev, port, "--broker-port") &&
                     port_free(dev, port + RAFT_PORT_OFFSET, "--broker-port");
        }
        int metadata = dev_client_port(dev->options, node, 0) + METADATA_PORT_OFFSET;
        usable = usable && port_free(dev, metadata, "--broker-port") &&
                 port_free(dev, metadata + RAFT_PORT_OFFSET, "--broker-port");
    }
    for (int node = 0; usable && node <= dev->options->nodes; node++) {
        usable = port_free(dev, dev_http_port(dev->options, node), "--broker-port") &&
                 (node == 0 || port_free(dev, dev_grpc_port(dev->options, node), "--grpc-port"));
    }
    return usable;
}

static bool has_node(int directory, int64_t node)
{
    char name[32];
    snprintf(name, sizeof name, "node-%d", (int)node);
    return faccessat(directory, name, F_OK, 0) == 0;
}

/* Create and lock the data directory. Returns its descriptor, or -1 after reporting why. */
static int open_data(struct dev *dev)
{
    char path[PATH_MAX];
    const char *state = getenv("XDG_STATE_HOME");
    const char *home = getenv("HOME");
    int nodes = (int)dev->options->nodes;
    if (dev->options->data != NULL) {
        snprintf(path, sizeof path, "%s", dev->options->data);
    } else if (dev->options->container) {
        snprintf(path, sizeof path, "/var/lib/raftmq/dev-%d", nodes);
    } else if (state != NULL && state[0] == '/') {
        snprintf(path, sizeof path, "%s/raftmq/dev-%d", state, nodes);
    } else {
        snprintf(path, sizeof path, "%s/.local/state/raftmq/dev-%d", home == NULL ? "." : home,
                 nodes);
    }
    bool made = file_make_directories(path) == STATUS_OK && realpath(path, dev->data) != NULL &&
                access(dev->data, W_OK) == 0;
    int fd = made ? open(dev->data, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    const char *cause = NULL;
    if (fd < 0 && errno == EACCES && dev->options->container) {
        cli_fail(dev->cli, CLI_FAILED,
                 "cannot use %s: %s; run `chown -R %u:%u` on the mounted directory, or use a named "
                 "volume",
                 path, strerror(errno), geteuid(), getegid());
        return -1;
    }
    if (fd < 0) {
        cause = strerror(errno);
    } else if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        cause = "another `raftmq dev` is using it";
    } else if (has_node(fd, 1) && (!has_node(fd, nodes) || has_node(fd, nodes + 1))) {
        cause = "it holds a cluster with a different number of nodes";
    } else {
        return fd;
    }
    cli_fail(dev->cli, CLI_FAILED, "cannot use %s: %s; choose another directory with --data", path,
             cause);
    if (fd >= 0) {
        close(fd);
    }
    return -1;
}

static bool find_programs(struct dev *dev)
{
    char broker[PATH_MAX];
    char *slash = program_path(dev->programs) ? strrchr(dev->programs, '/') : NULL;
    if (slash != NULL) {
        *slash = '\0';
        snprintf(broker, sizeof broker, "%s/raftmq-broker", dev->programs);
    }
    if (slash == NULL || access(broker, X_OK) != 0) {
        cli_fail(dev->cli, CLI_FAILED,
                 "cannot find raftmq-broker in the directory of this program");
        return false;
    }
    return true;
}

/* --- Child processes ---------------------------------------------------------------------- */

/* Starts a child in its own process group, so that Ctrl-C does not reach it and this process can
 * stop the nodes before the nameserver. The child gets SIGTERM if this process is killed. */
static pid_t spawn(char *const *argv, const char *log_path)
{
    pid_t parent = getpid();
    pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    sigset_t none;
    sigemptyset(&none);
    int log = open(log_path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640);
    if (log >= 0 && dup2(log, STDOUT_FILENO) >= 0 && dup2(log, STDERR_FILENO) >= 0 &&
        setpgid(0, 0) == 0 && prctl(PR_SET_PDEATHSIG, SIGTERM) == 0 && getppid() == parent &&
        sigprocmask(SIG_SETMASK, &none, NULL) == 0) {
        execv(argv[0], argv);
    }
    _exit(EXIT_NOT_EXECUTED);
}

static bool start_child(struct dev *dev, int node)
{
    enum { ARGUMENTS_MAX = 32 };
    struct child *child = &dev->children[node];
    struct buf text = {};
    char log_path[PATH_MAX];
    dev_put_arguments(dev->options, dev->programs, dev->data, node, &text);
    char *argv[ARGUMENTS_MAX + 1] = {(char *)text.data};
    for (size_t at = 0, count = 0; at < text.size; at += strlen(argv[count++]) + 1) {
        ASSERT(count < ARGUMENTS_MAX);
        argv[count] = (char *)text.data + at;
    }
    snprintf(child->name, sizeof child->name, node == 0 ? "nameserver" : "node-%d", node);
    snprintf(log_path, sizeof log_path, "%s/%s.log", dev->data, child->name);
    if (!dev->ready) {
        dev_log_show(NULL, log_path, &child->shown, false);
    }
    pid_t pid = spawn(argv, log_path);
    if (pid < 0) {
        cli_fail(dev->cli, CLI_FAILED, "cannot start %s: %s", child->name, strerror(errno));
    } else if (dev->ready) {
        fprintf(dev->cli->out, "%s restarted, pid %d\n", child->name, pid);
    }
    child->pid = pid < 0 ? 0 : pid;
    buf_close(&text);
    return pid > 0;
}

/* Tells the user if a child crashed or failed. A clean exit, SIGKILL, SIGTERM and SIGINT are not
 * reported. */
static void report_bad_end(const struct dev *dev, const struct child *child, int status)
{
    int signal = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    if (signal == SIGKILL || signal == SIGTERM || signal == SIGINT || status == 0) {
        return;
    }
    fprintf(dev->cli->out, "%s %s (%s %d); see %s/%s.log\n", child->name,
            signal != 0 ? "crashed" : "failed", signal != 0 ? "signal" : "status",
            signal != 0 ? signal : WEXITSTATUS(status), dev->data, child->name);
}

static void show_log(const struct dev *dev, struct child *child)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s.log", dev->data, child->name);
    dev_log_show(dev->cli, path, &child->shown, dev->options->container);
}

/* A container's files may be gone by the time that the user reads its output. */
static void show_end_of_log(const struct dev *dev, const struct child *child)
{
    enum { SHOWN_SIZE = 2048 };
    char path[PATH_MAX];
    char line[SHOWN_SIZE];
    snprintf(path, sizeof path, "%s/%s.log", dev->data, child->name);
    FILE *log = dev->options->container ? fopen(path, "re") : NULL;
    if (log == NULL) {
        return;
    }
    for (bool whole = fseek(log, -SHOWN_SIZE, SEEK_END) != 0; fgets(line, sizeof line, log) != NULL;
         whole = true) {
        fputs(whole ? line : "", dev->cli->out);
    }
    (void)fclose(log);
}

/* Starts a child process when it is due, and schedules a restart after it was killed. Returns false
 * if the child cannot start or exits with an error. */
static bool supervise(struct dev *dev, int node)
{
    struct child *child = &dev->children[node];
    uint64_t now = clock_monotonic_ms(clock_system());
    int status;
    if (child->pid == 0) {
        return now < child->start_ms || start_child(dev, node);
    }
    bool running = waitpid(child->pid, &status, WNOHANG) != child->pid;
    show_log(dev, child);
    if (running) {
        return true;
    }
    child->pid = 0;
    child->start_ms = now + RESTART_DELAY_MS;
    if (!dev->ready || (WIFEXITED(status) && WEXITSTATUS(status) != 0)) {
        dev->start_failed = !dev->ready;
        show_end_of_log(dev, child);
        cli_fail(dev->cli, CLI_FAILED, "%s failed; see %s/%s.log", child->name, dev->data,
                 child->name);
        return false;
    }
    report_bad_end(dev, child, status);
    fprintf(dev->cli->out, "%s stopped; restarting it in %d seconds\n", child->name,
            RESTART_DELAY_MS / 1000);
    return true;
}

/* Wait for one polling interval; true if a stop signal arrived. */
static bool interrupted(const struct dev *dev)
{
    const struct timespec interval = {.tv_nsec =
                                          (dev->ready ? POLL_MS : STARTING_POLL_MS) * 1000000L};
    return sigtimedwait(&dev->stop_signals, NULL, &interval) > 0;
}

static void stop_children(const struct dev *dev, const struct child *children, size_t count)
{
    uint64_t deadline = clock_monotonic_ms(clock_system()) + STOP_TIMEOUT_MS;
    for (size_t i = 0; i < count; i++) {
        if (children[i].pid != 0) {
            kill(children[i].pid, SIGTERM);
        }
    }
    for (size_t i = 0; i < count; i++) {
        int status = 0;
        while (children[i].pid != 0 && waitpid(children[i].pid, &status, WNOHANG) == 0) {
            if (interrupted(dev) || clock_monotonic_ms(clock_system()) >= deadline) {
                // After a second Ctrl-C or the timeout, kill the remaining children without
                // waiting.
                deadline = 0;
                kill(children[i].pid, SIGKILL);
            }
        }
        report_bad_end(dev, &children[i], status);
    }
}

/* --- Running ------------------------------------------------------------------------------ */

static bool has_routed_leader(const struct broker_data *group)
{
    for (size_t i = 0; i < group->address_count; i++) {
        if (group->addresses[i].id == 0) {
            return true;
        }
    }
    return false;
}

/* True if every broker group has all replicas registered and a leader; `leaders` then holds each
 * group's leading node. Each call uses a new client, so that no reconnect backoff delays the
 * result. */
static bool cluster_ready(struct dev *dev, int leaders[MEMBERS_MAX])
{
    struct cli quiet = dev->client;
    struct brokers brokers;
    if (cli_connect(&quiet) != CLI_OK) {
        return false;
    }
    bool ready = brokers_registered(&quiet, &brokers) == CLI_OK &&
                 brokers.info.broker_count == (size_t)dev_group_count(dev->options);
    for (size_t i = 0; ready && i < brokers.info.broker_count; i++) {
        const struct broker_data *group = &brokers.info.brokers[i];
        json_t *status = group_status(&quiet, group);
        ready = group->address_count == (size_t)dev->options->nodes && has_routed_leader(group) &&
                json_object_get(status, "leader") != NULL;
        for (int node = 1; ready && node <= dev->options->nodes; node++) {
            char address[HOST_TEXT_SIZE];
            snprintf(address, sizeof address, "127.0.0.1:%d",
                     dev_client_port(dev->options, node, (int)i));
            leaders[i] =
                strcmp(json_member_word(status, "leader"), address) == 0 ? node : leaders[i];
        }
        snprintf(dev->published, sizeof dev->published, "%s",
                 json_member_word(replica_report(group_leader_row(status)), "externalAddr"));
        json_decref(status);
    }
    brokers_close(&brokers);
    raftmq_client_close(quiet.client);
    return ready;
}

static void print_addresses(const struct dev *dev)
{
    FILE *out = dev->cli->out;
    bool is_narrow = terminal_width(out) > 0 && terminal_width(out) < 100;
    fprintf(out, "\n  nameserver  pid %-7d %s\n", dev->children[0].pid, dev->nameserver);
    for (int node = 1; node <= dev->options->nodes; node++) {
        fprintf(out, "  %-11s pid %-7d", dev->children[node].name, dev->children[node].pid);
        for (int group = 0; group < (is_narrow ? 1 : dev_group_count(dev->options)); group++) {
            fprintf(out, " 127.0.0.1:%d", dev_client_port(dev->options, node, group));
        }
        fprintf(out, "  http://127.0.0.1:%d/\n", dev_http_port(dev->options, node));
    }
    for (int node = 1; node <= dev->options->nodes; node++) {
        fprintf(out, "%s127.0.0.1:%d", node == 1 ? "\ngRPC endpoints: " : ";",
                dev_grpc_port(dev->options, node));
    }
    fprintf(out, "\nConsole: http://127.0.0.1:%d/", dev_http_port(dev->options, 1));
    fprintf(out, "\nReady. Point RocketMQ clients at %s. Press Ctrl-C to stop.\n", dev->nameserver);
    if (getenv("RAFTMQ_IN_IMAGE") != NULL) {
        fputs("Published ports and other containers cannot reach these addresses. For them, run "
              "`raftmq dev --container`.\n",
              out);
    }
}

static void print_ports(const struct dev *dev)
{
    struct relay_port front[RELAY_PORTS];
    dev_front_ports(dev->options, front);
    fprintf(dev->cli->out,
            "\n  nameserver  port %d\n  broker      port %d\n  gRPC        port %d\n  console     "
            "port %d\n\n"
            "Clients on the host are sent to the broker at %s.\n"
            "This broker %s. It is not for production.\n"
            "Ready. Point RocketMQ clients at the nameserver.\n",
            (int)dev->options->port, front[FRONT_BROKER].port, front[FRONT_GRPC].port,
            front[FRONT_CONSOLE].port, dev->published,
            dev->options->credentials != NULL ? "requires credentials"
                                              : "is open to everyone who reaches these ports");
}

static void inject_faults(struct dev *dev)
{
    int leaders[MEMBERS_MAX] = {};
    bool all_run = true;
    for (int node = 1; node <= dev->options->nodes; node++) {
        all_run = all_run && dev->children[node].pid != 0;
    }
    int group = !all_run ? -1
                : dev->kill_wanted
                    ? 0
                    : dev_fault_next_kill(&dev->faults, clock_monotonic_ms(clock_system()),
                                          dev_group_count(dev->options));
    if (group >= 0 && cluster_ready(dev, leaders) && leaders[group] != 0) {
        char usual[sizeof "broker-a"];
        snprintf(usual, sizeof usual, "broker-%c", 'a' + group);
        fprintf(dev->cli->out, "fault: killing node-%d, the leader of %s\n", leaders[group],
                dev->options->container ? dev->options->group : usual);
        kill(dev->children[leaders[group]].pid, SIGKILL);
        dev->kill_wanted = false;
    }
}

/* Checks the fault injection options, and fills in their defaults. */
static enum cli_exit plan_faults(struct dev *dev, struct dev_options *options)
{
    struct random random = random_system();
    if (!options->faults && (options->seed >= 0 || options->percent >= 0 || options->kill_s >= 0)) {
        return cli_fail(dev->cli, CLI_USAGE, "--seed, --percent and --kill-every need --faults");
    }
    options->seed = options->seed < 0 ? (int64_t)random_below(&random, 1000000) : options->seed;
    options->percent = options->percent < 0 ? 10 : options->percent;
    options->kill_s = options->kill_s < 0 ? 60 : options->kill_s;
    dev->faults.random.state = (uint64_t)options->seed;
    dev->faults.period_ms = (uint64_t)options->kill_s * 1000;
    return CLI_OK;
}

/* Creates the topics, and then announces the cluster. Leaders still move at first, so a failure
 * counts only if it lasts. */
static enum cli_exit finish_start(struct dev *dev)
{
    uint64_t now = clock_monotonic_ms(clock_system());
    struct cli client = dev->client;
    dev->topics_deadline_ms =
        dev->topics_deadline_ms != 0 ? dev->topics_deadline_ms : now + TOPICS_TIMEOUT_MS;
    bool last = now >= dev->topics_deadline_ms;
    client.err = last ? dev->cli->err : NULL;
    client.timeout_ms = TOPICS_TIMEOUT_MS;
    enum cli_exit code = cli_connect(&client);
    if (code == CLI_OK) {
        code = dev_topics_create(&client, &dev->options->topics);
        raftmq_client_close(client.client);
    }
    if (code != CLI_OK) {
        dev->topics_deadline_ms = code == CLI_USAGE ? now : dev->topics_deadline_ms;
        return last ? code : CLI_OK;
    }
    dev->ready = true;
    dev->ready_mark = memfd_create("raftmq-dev-ready", MFD_CLOEXEC);
    if (dev->options->credentials != NULL) {
        fprintf(dev->cli->out, "Access control is on. Give the CLI --credentials %s\n",
                dev->options->credentials);
    }
    (dev->options->container ? print_ports : print_addresses)(dev);
    if (!dev->options->container) {
        profile_warn_unless_local(dev->cli, (int)dev->options->port);
    }
    return CLI_OK;
}

static enum cli_exit serve(struct dev *dev)
{
    int leaders[MEMBERS_MAX] = {};
    uint64_t slow_ms = clock_monotonic_ms(clock_system()) + SLOW_START_MS;
    if (dev->options->faults) {
        fprintf(dev->cli->out, "Faults are injected; --seed %lld repeats them.\n",
                (long long)dev->options->seed);
    }
    fprintf(dev->cli->out, "Starting a local cluster. Data and logs: %s\n", dev->data);
    do {
        for (int node = 0; node <= dev->options->nodes; node++) {
            if (!supervise(dev, node)) {
                return CLI_FAILED;
            }
        }
        enum cli_exit code =
            !dev->ready && cluster_ready(dev, leaders) ? finish_start(dev) : CLI_OK;
        if (code != CLI_OK) {
            return code;
        }
        if (!dev->ready && clock_monotonic_ms(clock_system()) >= slow_ms) {
            slow_ms += SLOW_START_MS;
            cli_fail(dev->cli, CLI_OK,
                     "still waiting for the nodes to register and respond; see the logs in %s",
                     dev->data);
        }
        dev->kill_wanted |= sigtimedwait(&dev->kill_signal, NULL, &(struct timespec){}) > 0;
        if (dev->ready && (dev->options->faults || dev->kill_wanted)) {
            inject_faults(dev);
        }
        fflush(dev->cli->out);
    } while (!interrupted(dev));
    return CLI_OK;
}

static enum cli_exit serve_through_relay(struct dev *dev)
{
    struct relay_port front[RELAY_PORTS];
    dev_front_ports(dev->options, front);
    (void)process_raise_file_limit();
    (void)signal(SIGPIPE, SIG_IGN);
    struct dev_relay *relay = dev_relay_start(front);
    if (relay == NULL) {
        return cli_fail(dev->cli, CLI_FAILED,
                        "cannot use port %d, %d or %d: %s; choose others with --broker-port",
                        front[FRONT_BROKER].port, front[FRONT_GRPC].port, front[FRONT_CONSOLE].port,
                        strerror(errno));
    }
    enum cli_exit code = serve(dev);
    dev_relay_stop(relay);
    return code;
}

static enum cli_exit run_cluster(struct dev *dev)
{
    sigemptyset(&dev->stop_signals);
    sigaddset(&dev->stop_signals, SIGINT);
    sigaddset(&dev->stop_signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &dev->stop_signals, NULL);
    sigemptyset(&dev->kill_signal);
    sigaddset(&dev->kill_signal, SIGUSR1);
    sigprocmask(SIG_BLOCK, &dev->kill_signal, NULL);
    enum cli_exit code = dev_is_relayed(dev->options) ? serve_through_relay(dev) : serve(dev);
    if (dev->ready_mark >= 0) {
        close(dev->ready_mark);
    }
    stop_children(dev, dev->children + 1, (size_t)dev->options->nodes);
    stop_children(dev, dev->children, 1);
    fprintf(dev->cli->out, "Stopped. The data stays in %s\n", dev->data);
    return code;
}

static enum cli_exit run_with(struct cli *cli, struct dev_options options)
{
    struct dev dev = {.cli = cli, .options = &options, .ready_mark = -1};
    snprintf(dev.nameserver, sizeof dev.nameserver, "127.0.0.1:%d", (int)options.port);
    dev.client = (struct cli){.nameservers = dev.nameserver, .timeout_ms = 1000, .out = cli->out};
    struct config *config = dev_settings_read(options.config);
    bool valid = plan_faults(&dev, &options) == CLI_OK &&
                 (!options.container || dev_settings_publish(cli, config, &options) == CLI_OK);
    enum cli_exit code = valid ? CLI_FAILED : CLI_USAGE;
    int lock = valid && find_programs(&dev) && ports_free(&dev) ? open_data(&dev) : -1;
    if (lock >= 0) {
        code = dev_settings_apply(cli, config, dev.data, &options, &dev.client);
        code = code == CLI_OK ? run_cluster(&dev) : code;
        close(lock);
    }
    config_free(config);
    if (dev.start_failed && options.config != NULL && strcmp(options.config, MOUNTED_CONFIG) == 0) {
        cli_fail(cli, CLI_OK,
                 "if the cause is in " MOUNTED_CONFIG
                 ", correct it, or ignore it with -c /dev/null; "
                 "existing data needs the brokerClusterName that it began with");
    }
    return code;
}

static enum cli_exit run_dev(struct cli *cli, const void *options, char **arguments)
{
    (void)arguments;
    progress_end(cli);
    struct dev_options chosen = *(const struct dev_options *)options;
    chosen.nodes = chosen.nodes != 0 ? chosen.nodes : chosen.container ? 1 : 3;
    if (chosen.publish != NULL && !chosen.container) {
        return cli_fail(cli, CLI_USAGE, "--publish needs --container");
    }
    if (chosen.container && chosen.config == NULL) {
        if (access(MOUNTED_CONFIG "/", F_OK) == 0) {
            return cli_fail(cli, CLI_FAILED,
                            MOUNTED_CONFIG
                            " is a directory, which Docker makes if a mount's source does not "
                            "exist; correct the host's path, or remove the mount");
        }
        if (access(MOUNTED_CONFIG, R_OK) == 0) {
            chosen.config = MOUNTED_CONFIG;
        } else if (errno == EACCES) {
            return cli_fail(cli, CLI_FAILED,
                            "cannot read " MOUNTED_CONFIG
                            ", which may ask for access control; let user %u read it, or ignore it "
                            "with -c /dev/null",
                            geteuid());
        }
    }
    return run_with(cli, chosen);
}

static const struct dev_options defaults = {
    .port = 9876, .broker_port = BROKER_PORT_DEFAULT, .seed = -1, .percent = -1, .kill_s = -1};

static const struct cli_flag flags[] = {
    {'N', "nodes", CLI_NUMBER, "COUNT", "number of nodes and of broker groups (default: 3)",
     offsetof(struct dev_options, nodes), 1, MEMBERS_MAX},
    {'d', "data", CLI_TEXT, "DIRECTORY", "data and logs (default: ~/.local/state/raftmq/dev-COUNT)",
     offsetof(struct dev_options, data), 0, 0},
    {'p', "port", CLI_NUMBER, "PORT", "nameserver port (default: 9876)",
     offsetof(struct dev_options, port), 1, UINT16_MAX},
    {'b', "broker-port", CLI_NUMBER, "PORT",
     "first port of node 1; each node adds 100 (default: 10911)",
     offsetof(struct dev_options, broker_port), 1, UINT16_MAX - (MEMBERS_MAX * NODE_PORT_STEP)},
    {'g', "grpc-port", CLI_NUMBER, "PORT",
     "gRPC port of node 1 (default: 8081, or --broker-port + 6)",
     offsetof(struct dev_options, grpc_port), 1, UINT16_MAX - MEMBERS_MAX},
    {'c', "config", CLI_TEXT, "FILE", "more broker settings", offsetof(struct dev_options, config),
     0, 0},
    {'T', "topic", CLI_LIST, "NAME[:TYPE]",
     "create it at the start; may be repeated (also: $RAFTMQ_DEV_TOPICS)",
     offsetof(struct dev_options, topics), 0, 0},
    {8, "container", CLI_SWITCH, NULL, "serve clients outside this container",
     offsetof(struct dev_options, container), 0, 0},
    {14, "publish", CLI_TEXT, "[HOST:]PORT",
     "the container's published broker port (default: 127.0.0.1:10911)",
     offsetof(struct dev_options, publish), 0, 0},
    {'F', "faults", CLI_SWITCH, NULL, "drop commits, deliver twice and kill leaders",
     offsetof(struct dev_options, faults), 0, 0},
    {5, "seed", CLI_NUMBER, "NUMBER", "chooses the faults (default: random)",
     offsetof(struct dev_options, seed), 0, INT64_MAX},
    {6, "percent", CLI_NUMBER, "NUMBER",
     "share of commits and messages that a fault hits (default: 10)",
     offsetof(struct dev_options, percent), 0, 100},
    {7, "kill-every", CLI_NUMBER, "SECONDS", "mean time between kills (default: 60; 0: none)",
     offsetof(struct dev_options, kill_s), 0, 86400},
    {},
};

const struct cli_command dev_commands[] = {
    {
        .noun = "dev",
        .verb = "",
        .arguments = "",
        .summary = "Run a local cluster until Ctrl-C",
        .notes =
            "The cluster listens on 127.0.0.1 and keeps its data between runs. To try a "
            "failover, kill\n"
            "a node; it is restarted after 5 seconds. SIGUSR1 kills the leader of broker-a.\n\n"
            "With --container there is one broker group, by default on one node. It is open on "
            "all\n"
            "interfaces, has its console on port 8080, and keeps its data in /var/lib/raftmq.\n"
            "Without --config, it reads " MOUNTED_CONFIG " if that exists.\n",
        .flags = flags,
        .defaults = &defaults,
        .options_size = sizeof defaults,
        .local = true,
        .run = run_dev,
    },
    {.noun = NULL},
};
