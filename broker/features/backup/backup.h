/* Backup and restore: each leader copies its log to an archive, from which a cluster or a topic can
 * be rebuilt as of any time. This is what the trunk wires in; README.md describes the parts. Loop
 * thread only, unless a comment says otherwise. */
#ifndef BROKER_FEATURES_BACKUP_BACKUP_H
#define BROKER_FEATURES_BACKUP_BACKUP_H

#include "broker/core/broker.h"
#include "common/archive/archive.h"
#include "common/remoting/json_text.h"

struct final_upload;
struct group_host;
struct uploader;

enum status process_backup_flush(struct broker *broker, struct request *request);
enum status process_backup_check(struct broker *broker, struct request *request);

/* Whether the first argument of raftmq-broker asks for tools_main() instead of a node. */
bool tools_are_asked(const char *argument);
/* Runs one of the commands of raftmq that read the archive, on the main thread. It ignores argv[0],
 * and returns the exit status. */
int tools_main(int argc, char **argv);

/* --- The leader's uploader ------------------------------------------------------------------- */

/* How a group's backup stands, as one replica sees it. All is zero without an archive. */
struct backup_view {
    bool enabled;
    bool restorable;
    bool failing;       /* Requests to the archive fail, or an object is corrupt. */
    bool behind;        /* The lag is well above archiveIntervalMs. */
    uint64_t lag_ms;    /* The age of the oldest change that is not archived; 0: there is none. */
    uint64_t lag_bytes; /* Of the log. */
    uint64_t gaps;
    uint64_t rewinds;
    uint64_t size; /* Of the backup, in bytes and about; 0 on a follower. */
    struct archive_counters counters;
};

/* NULL without an archive that may be written. The other functions accept that. */
struct uploader *uploader_new(struct group_host *host);
/* After broker_close(), and before the store is closed. */
void uploader_free(struct uploader *uploader);

/* Before the checkpointer's tick, which may keep it busy for good. */
void uploader_tick(struct uploader *uploader);

/* Takes effect with the next tick. */
void uploader_wish(struct uploader *uploader, enum backup_wish wish);

void uploader_view(const struct uploader *uploader, struct backup_view *view);
/* The member "archive" of a replica's status. */
void uploader_describe(const struct uploader *uploader, struct json_writer *json);

/* --- The last upload, which every replica makes at a clean stop ------------------------------ */

/* Loop thread, when no client is left and the replica is still open. NULL if there is nothing to
 * do, also for NULL. */
struct final_upload *final_upload_plan(const struct uploader *uploader);

/* Reads the log's files, once the loop has ended, and frees the plan. It blocks. It gives up
 * at the first failure or on a long backlog, and logs that. Accepts NULL. */
void final_upload_run(struct final_upload *upload);

#endif
