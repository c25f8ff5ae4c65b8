/* RAFTMQ_BACKUP_FLUSH and RAFTMQ_BACKUP_CHECK. Both respond at once, since the archive may hang for
 * minutes. The caller follows the progress in the replica's status. */
#include "broker/core/broker.h"
#include "broker/features/backup/backup.h"
#include "broker/features/backup/state/backup_state.h"

static void wish(const struct broker *broker, enum backup_wish what)
{
    if (broker->ports->wish_backup != NULL) {
        broker->ports->wish_backup(broker->ports->context, what);
    }
}

enum status process_backup_flush(struct broker *broker, struct request *request)
{
    wish(broker, BACKUP_WISH_FLUSH);
    // The response names the backup even if this leader has no archive, so that the caller learns
    // which backup lacks the leader's changes.
    request_add_i64(request, "backup", (int64_t)machine_backup(broker->machine)->lineage);
    broker->ports->describe(broker->ports->context, &request->body);
    return STATUS_OK;
}

enum status process_backup_check(struct broker *broker, struct request *request)
{
    (void)request;
    wish(broker, BACKUP_WISH_CHECK);
    return STATUS_OK;
}
