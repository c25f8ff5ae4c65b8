/* The archive that a command reads, and the choice of backups in it. Functions that return an enum
 * cli_exit have reported any failure. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_SOURCE_H
#define BROKER_FEATURES_BACKUP_TOOLS_SOURCE_H

#include "admin/format/output.h"
#include "broker/core/config/settings.h"
#include "broker/features/backup/io/restore/restore_point.h"
#include "broker/features/backup/tools/tools.h"

struct backup_source {
    struct cli *cli;
    const struct archive_tool_options *options;
    struct log log;
    struct settings settings;
    struct archive *archive;
    struct object_call call;      /* SIGINT and SIGTERM cancel it. */
    uint64_t time_ms;             /* Of --to, or RESTORE_NEWEST. */
    struct signature *signatures; /* One for each backup that the keys can read. */
    size_t count;
    size_t unreadable;
    /* By the statements of the chosen backups, their cluster ran until this time. */
    uint64_t ran_ms;
    bool flushed; /* Its leaders have uploaded all that they had (running_cluster.h). */
    struct archived_log *opened; /* See source_open_logs(). */
    char *work;                  /* See source_make_work(). */
};

/* Loads the configuration and lists the backups. Always end with source_end(). */
enum cli_exit source_begin(struct cli *cli, const struct archive_tool_options *options,
                           struct backup_source **out);
/* Its two steps. */
enum cli_exit source_prepare(struct cli *cli, const struct archive_tool_options *options,
                             struct backup_source **out);
enum cli_exit source_list(struct backup_source *source);
/* Returns `code`, or a failure if the output could not be written. */
enum cli_exit source_end(struct backup_source *source, enum cli_exit code);

/* Reports call.error, unless the status is STATUS_OK. */
enum cli_exit source_fail(struct backup_source *source, const char *subject, enum status status);

/* Keeps the backups of one cluster, one for each group, that had begun at time_ms. It never
 * guesses: if there are several, --from must choose. */
enum cli_exit source_choose(struct backup_source *source);

/* Moves the backup or the cluster's backups with that id to the front, and leaves only them in
 * `count`. */
void source_select(struct backup_source *source, const char *id);

/* False for a group that the options leave out. Such a group may keep several backups. */
bool source_wants(const struct backup_source *source, const char *group);

/* Calls run() for each number below `count`, in many threads at once. Each has a call of its own.
 */
typedef void source_job(struct backup_source *source, size_t number, struct object_call *call,
                        void *context);
void source_in_parallel(struct backup_source *source, size_t count, source_job *run, void *context);

/* After the choice: lists all wanted backups at once, for source_open_log(). */
void source_open_logs(struct backup_source *source);
/* As archived_log_open(), for an element of `signatures`. */
WARN_UNUSED enum status source_open_log(struct backup_source *source,
                                        const struct signature *signature,
                                        struct archived_log *log);

/* Sets ran_ms. If time_ms is a moment ago, it waits for the statements that running groups are
 * about to make. */
void source_await_statements(struct backup_source *source);
/* As restore_point_find() for time_ms, but SHORTFALL_END only where changes may be missing. A
 * shortfall is explained in call.error. */
WARN_UNUSED enum status source_reach(struct backup_source *source, const struct archived_log *log,
                                     struct restore_point *point);
/* The time through which a restore to that point lacks nothing. */
uint64_t source_complete_ms(const struct backup_source *source, const struct archived_log *log,
                            const struct restore_point *point);
/* The time that this log reaches, and all that source_open_log() has yet to hand out. */
uint64_t source_common_ms(const struct backup_source *source, const struct archived_log *log);
/* source_reach(), which rejects a shortfall unless --accept-loss is given. */
enum cli_exit source_find_point(struct backup_source *source, const struct archived_log *log,
                                struct restore_point *point);

/* Prints the backups as `backup list` does. *newest_ms: the time of their last entry. */
enum cli_exit source_print(struct backup_source *source, uint64_t *newest_ms);

/* Makes the private directory `work`, which source_end() deletes. */
enum cli_exit source_make_work(struct backup_source *source);

struct id_text {
    char text[17];
};
struct id_text id_text(uint64_t id);
/* Does this list, separated by commas, have the item? NULL is empty. */
bool list_has(const char *list, const char *item);

struct time_text {
    char text[32];
};
/* As tables show it. */
struct time_text time_text(uint64_t time_ms);

#endif
