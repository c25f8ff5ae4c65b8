/* Backup and restore. A group's log holds all of its state, so a checkpoint and the entries after
 * it are a consistent backup. Each leader uploads both to an archive, from which a cluster or a
 * topic can be rebuilt as of a chosen time.
 *
 * This header is the trunk's interface; README.md describes the parts. Loop thread only, unless a
 * comment says otherwise. */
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

/* The state of a group's backup, as one replica sees it. All members are zero without an
 * archive. */
struct backup_view {
    bool enabled;
    bool restorable;
    bool failing;       /* Requests to the archive fail, or an object is corrupt. */
    bool behind;        /* The upload lags by much more than archiveIntervalMs. */
    uint64_t lag_ms;    /* The age of the oldest change that is not archived; 0: there is none. */
    uint64_t lag_bytes; /* The bytes of the log that are not archived yet. */
    uint64_t gaps;
    uint64_t rewinds;
    uint64_t size; /* The approximate size of the backup in bytes; 0 on a follower. */
    struct archive_counters counters;
};

/* Returns NULL if no archive is configured, or if it is read-only. The other uploader functions
 * accept NULL. */
struct uploader *uploader_new(struct group_host *host);
/* Call this after broker_close(), and before the store is closed. */
void uploader_free(struct uploader *uploader);

/* Call this before checkpointer_tick(). The uploader can take its view of the store only between
 * two checkpoints, and the checkpointer may begin the next one at once. */
void uploader_tick(struct uploader *uploader);

/* Asks for an immediate upload, or for a check of the archive. The work begins with the next
 * tick. */
void uploader_wish(struct uploader *uploader, enum backup_wish wish);

void uploader_view(const struct uploader *uploader, struct backup_view *view);
/* Writes the JSON member "archive" of a replica's status. */
void uploader_describe(const struct uploader *uploader, struct json_writer *json);

/* --- The last upload, which every replica makes at a clean stop ------------------------------ */

/* Plans the upload that a replica makes when it stops. Call it on the loop thread, when no client
 * is left and the replica is still open. Returns NULL if there is nothing to do, or if `uploader`
 * is NULL. */
struct final_upload *final_upload_plan(const struct uploader *uploader);

/* Uploads the planned entries from the log's files, and frees the plan. Call it after the loop has
 * ended; it blocks. It gives up at the first failure or on a long backlog, and logs a warning.
 * Accepts NULL. */
void final_upload_run(struct final_upload *upload);

#endif
