#include "broker/features/backup/tools/source.h"

#include "admin/format/progress.h"
#include "admin/format/time_text.h"
#include "broker/host/storage/tree.h"
#include "common/base/config.h"
#include "common/base/settings/config_syntax.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

enum { THREADS_MAX = 32 };

static atomic_bool interrupted;

static void on_signal(int number)
{
    (void)number;
    interrupted = true;
}

struct id_text id_text(uint64_t id)
{
    struct id_text text;
    snprintf(text.text, sizeof text.text, "%016" PRIx64, id);
    return text;
}

bool list_has(const char *list, const char *item)
{
    struct slice next;
    for (struct slice rest = slice_text(list == NULL ? "" : list);
         config_next_item(&rest, ',', &next);) {
        if (slice_equals_text(next, item)) {
            return true;
        }
    }
    return false;
}

struct time_text time_text(uint64_t time_ms)
{
    struct time_text text;
    struct tm parts = {};
    time_t seconds = (time_t)(time_ms / 1000);
    gmtime_r(&seconds, &parts);
    size_t size = strftime(text.text, sizeof text.text, "%Y-%m-%dT%H:%M:%S", &parts);
    snprintf(text.text + size, sizeof text.text - size, ".%03uZ", (unsigned)(time_ms % 1000));
    return text;
}

enum cli_exit source_fail(struct backup_source *source, const char *subject, enum status status)
{
    if (status == STATUS_OK) {
        return CLI_OK;
    }
    bool unreachable = status == STATUS_IO || status == STATUS_TIMED_OUT;
    return cli_fail(source->cli, unreachable ? CLI_UNREACHABLE : CLI_FAILED, "%s: %s", subject,
                    status == STATUS_CANCELED ? "interrupted" : source->call.error);
}

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static enum cli_exit read_options(struct backup_source *source)
{
    const struct archive_tool_options *options = source->options;
    struct cli *cli = source->cli;
    int64_t time_ms = -1;
    if (options->output != NULL && cli_choose_output(cli, options->output) != CLI_OK) {
        return CLI_USAGE;
    }
    if (options->config == NULL) {
        return cli_fail(cli, CLI_USAGE, "--config: name a broker.conf with the archive's settings");
    }
    enum cli_exit code = cli_time(cli, "to", options->to, TIME_PAST, &time_ms);
    source->time_ms = time_ms < 0 ? RESTORE_NEWEST : (uint64_t)time_ms;
    return code;
}

/* Switches to the nameservers in the configuration file, whose cluster the archive belongs to,
 * unless the operator has named others. */
static enum cli_exit follow_nameservers(struct backup_source *source)
{
    struct cli *cli = source->cli;
    const struct config *config = source->settings.config;
    if (cli->client == NULL || !cli->default_nameservers || !config_is_set(config, "namesrvAddr")) {
        return CLI_OK;
    }
    return cli_reconnect(cli, config_text(config, "namesrvAddr"));
}

static enum cli_exit open_archive(struct backup_source *source)
{
    const char *path = source->options->config;
    const struct archive_options *options = &source->settings.archive.options;
    const struct settings_sources sources = {
        .path = path, .environment = environ, .exists = exists};
    if (settings_read(&source->settings, &sources, &source->log) != STATUS_OK) {
        source->settings.config = NULL;
        return cli_fail(source->cli, CLI_FAILED, "cannot use the configuration %s", path);
    }
    if (!source->settings.archive.enabled) {
        return cli_fail(source->cli, CLI_FAILED, "%s has no archiveUrl", path);
    }
    enum status status = archive_open(options, &source->call, &source->archive);
    if (status == STATUS_OK) {
        status = object_store_check_files(&options->store, &source->call);
    }
    if (status != STATUS_OK) {
        return source_fail(source, path, status);
    }
    archive_read_ahead(source->archive, &interrupted);
    return follow_nameservers(source);
}

struct parallel {
    struct backup_source *source;
    size_t count;
    source_job *run;
    void *context;
    atomic_size_t next;
};

static void *run_jobs(void *context)
{
    struct parallel *parallel = context;
    for (size_t number; (number = parallel->next++) < parallel->count;) {
        struct object_call call = {.canceled = &interrupted};
        parallel->run(parallel->source, number, &call, parallel->context);
    }
    return NULL;
}

void source_in_parallel(struct backup_source *source, size_t count, source_job *run, void *context)
{
    struct parallel parallel = {source, count, run, context, 0};
    pthread_t threads[THREADS_MAX];
    size_t started = 0;
    while (started + 1 < count && started < THREADS_MAX &&
           pthread_create(&threads[started], NULL, run_jobs, &parallel) == 0) {
        started++;
    }
    run_jobs(&parallel);
    while (started > 0) {
        pthread_join(threads[--started], NULL);
    }
}

struct signature_read {
    struct signature signature;
    enum status status;
    struct object_call call;
};

static void read_signature(struct backup_source *source, size_t number, struct object_call *call,
                           void *context)
{
    struct signature_read *read = (struct signature_read *)context + number;
    read->status =
        signature_get(source->archive, call, read->signature.place.lineage, &read->signature);
    read->call = *call;
}

enum cli_exit source_list(struct backup_source *source)
{
    struct buf lineages = {};
    enum status status = lineages_list(source->archive, &source->call, &lineages);
    size_t count = status == STATUS_OK ? lineages.size / sizeof(uint64_t) : 0;
    struct signature_read *reads = mem_zalloc((count + 1) * sizeof *reads);
    source->signatures = mem_zalloc((count + 1) * sizeof *source->signatures);
    for (size_t i = 0; i < count; i++) {
        memcpy(&reads[i].signature.place.lineage, lineages.data + i * sizeof(uint64_t),
               sizeof(uint64_t));
    }
    source_in_parallel(source, count, read_signature, reads);
    for (size_t i = 0; status == STATUS_OK && i < count; i++) {
        const struct signature_read *read = &reads[i];
        if (read->status == STATUS_OK) {
            source->signatures[source->count++] = read->signature;
        } else if (read->status == STATUS_DENIED || read->status == STATUS_CORRUPT ||
                   read->status == STATUS_NOT_SUPPORTED) {
            cli_fail(source->cli, CLI_OK, "cannot read the backup %s: %s",
                     id_text(read->signature.place.lineage).text, read->call.error);
            source->unreadable++;
        } else if (read->status != STATUS_NOT_FOUND) {
            status = read->status;
            source->call = read->call;
        }
    }
    free(reads);
    buf_close(&lineages);
    if (status == STATUS_OK && source->count == 0 && source->unreadable > 0) {
        return cli_fail(source->cli, CLI_FAILED, "no backup can be read; check archiveKeyFile");
    }
    return source_fail(source, "cannot list the archive", status);
}

/* Opens one backup ahead of time. A backup that fails here is opened again when it is needed, and
 * the error is reported then. */
static void open_log(struct backup_source *source, size_t number, struct object_call *call,
                     void *context)
{
    const struct signature *signature = &source->signatures[number];
    struct archived_log *log = &source->opened[number];
    (void)context;
    if (source_wants(source, signature->place.group.text) &&
        archived_log_open(log, source->archive, call, signature) != STATUS_OK) {
        archived_log_close(log);
    }
}

void source_open_logs(struct backup_source *source)
{
    source->opened = mem_zalloc(source->count * sizeof *source->opened);
    source_in_parallel(source, source->count, open_log, NULL);
}

enum status source_open_log(struct backup_source *source, const struct signature *signature,
                            struct archived_log *log)
{
    struct archived_log *opened =
        source->opened == NULL ? NULL : &source->opened[signature - source->signatures];
    if (opened == NULL || opened->archive == NULL) {
        return archived_log_open(log, source->archive, &source->call, signature);
    }
    *log = *opened;
    log->call = &source->call;
    *opened = (struct archived_log){};
    return STATUS_OK;
}

enum cli_exit source_prepare(struct cli *cli, const struct archive_tool_options *options,
                             struct backup_source **out)
{
    struct backup_source *source = *out = mem_zalloc(sizeof *source);
    // A second signal ends the process at once.
    const struct sigaction action = {.sa_handler = on_signal,
                                     .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    signal(SIGPIPE, SIG_IGN);
    source->cli = cli;
    source->options = options;
    source->call.canceled = &interrupted;
    log_init(&source->log, stderr, LOG_ERROR, "raftmq");
    progress_note("reading the archive");
    enum cli_exit code = read_options(source);
    return code == CLI_OK ? open_archive(source) : code;
}

enum cli_exit source_begin(struct cli *cli, const struct archive_tool_options *options,
                           struct backup_source **out)
{
    enum cli_exit code = source_prepare(cli, options, out);
    return code == CLI_OK ? source_list(*out) : code;
}

enum cli_exit source_end(struct backup_source *source, enum cli_exit code)
{
    if (source->work != NULL && tree_remove(source->work) != STATUS_OK) {
        cli_fail(source->cli, CLI_OK, "cannot delete %s", source->work);
    }
    if (code == CLI_OK && !output_written(source->cli)) {
        code = cli_fail(source->cli, CLI_FAILED, "done, but the output could not be written");
    }
    for (size_t i = 0; source->opened != NULL && i < source->count; i++) {
        archived_log_close(&source->opened[i]);
    }
    free(source->opened);
    archive_close(source->archive);
    if (source->settings.config != NULL) {
        settings_close(&source->settings);
    }
    free(source->work);
    free(source->signatures);
    free(source);
    return code;
}

enum cli_exit source_make_work(struct backup_source *source)
{
    const char *parent = source->options->work != NULL ? source->options->work : getenv("TMPDIR");
    struct buf path = {};
    parent = parent != NULL && parent[0] != '\0' ? parent : "/var/tmp";
    buf_printf(&path, "%s/raftmq-restore-XXXXXX", parent);
    buf_text(&path);
    if (mkdtemp((char *)path.data) == NULL) {
        buf_close(&path);
        return cli_fail(source->cli, CLI_FAILED, "cannot create a directory in %s: %s; use --work",
                        parent, strerror(errno));
    }
    source->work = (char *)buf_take(&path);
    return CLI_OK;
}
