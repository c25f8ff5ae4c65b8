/* The reserve: a segment's blocks, taken ahead because a full disk has no others. */
#include "raft-glue/log/segment_log_internal.h"

bool segment_log_reserve_begin(struct segment_log *log, struct log_reserve_job *job)
{
    if (log->reserve != RESERVE_NONE || log->yields) {
        return false;
    }
    log->reserve = RESERVE_MAKING;
    *job = (struct log_reserve_job){&log->options.directory, log->options.segment_size};
    return true;
}

enum status log_reserve_run(struct log_reserve_job *job)
{
    struct file *file = NULL;
    enum status status = directory_create(job->directory, RESERVE_UNFINISHED, job->size, &file);
    if (status != STATUS_OK) {
        return status;
    }
    directory_close_file(job->directory, file);
    status = directory_rename(job->directory, RESERVE_UNFINISHED, RESERVE_NAME);
    return status == STATUS_OK ? directory_sync_names(job->directory) : status;
}

void segment_log_reserve_end(struct segment_log *log, enum status status)
{
    log->reserve = status == STATUS_OK ? RESERVE_READY : RESERVE_NONE;
    log->reserve_short = status == STATUS_DISK_FULL || (log->reserve_short && status != STATUS_OK);
    log->yield_due |= log->yields && status == STATUS_OK;
}

void segment_log_yield_space(struct segment_log *log, bool yields)
{
    log->yield_due = yields && (log->yield_due || !log->yields);
    log->yields = yields;
}
