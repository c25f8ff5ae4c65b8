/* Where the copy of a topic's part goes on, and what it will read. Errors are explained in the
 * log's call, unless they are the store's. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_REFILL_PLAN_H
#define BROKER_FEATURES_BACKUP_TOOLS_REFILL_PLAN_H

#include "broker/features/backup/tools/log_spool.h"
#include "broker/features/backup/tools/topic_refill.h"

struct queue_start {
    int64_t copied_end; /* The new queue's end; 0: it has had no message. */
    int64_t offset;     /* In the original: of the first message that the new one lacks. */
};

/* Sets `offset` by `copied_end`, and counts the messages that were copied in the part. */
WARN_UNUSED enum status refill_plan_resume(struct topic_part *part, const struct queue *queue,
                                           struct queue_start *start);

/* Announces the reads for the part's first `count` queues, one queue after the other or in the
 * log's order. Without a spool it only looks for the packs that they need, and `starts` may be
 * NULL. Errors: STATUS_NOT_FOUND  the archive lacks one. */
WARN_UNUSED enum status refill_plan_reads(const struct topic_part *part,
                                          const struct queue_start *starts, int32_t count,
                                          bool in_log_order, struct log_spool *spool);

#endif
