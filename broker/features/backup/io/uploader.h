/* The uploader: a group's leader copies its committed log and its checkpoints to the archive,
 * records each upload in the log, and deletes what has left the restore window. Nothing waits for
 * it. Loop thread only. */
#ifndef BROKER_FEATURES_BACKUP_IO_UPLOADER_H
#define BROKER_FEATURES_BACKUP_IO_UPLOADER_H

#include "broker/core/archive_jobs.h"
#include "broker/features/backup/io/backup_view.h"
#include "common/remoting/json_text.h"

struct group_host;
struct uploader;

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

#endif
