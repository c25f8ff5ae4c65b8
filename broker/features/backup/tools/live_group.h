/* Guards against restoring a group that still serves. A restored majority would replace the data of
 * every member that it meets, and a restored minority would never join. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_LIVE_GROUP_H
#define BROKER_FEATURES_BACKUP_TOOLS_LIVE_GROUP_H

#include "broker/features/backup/tools/restore_plan.h"
#include "broker/host/rules/replica_plan.h"

/* Fails, with a report, if a group that `plan` restores still serves with its old data. It probes
 * the configured members as the restored replica would, and then asks the leader that the
 * nameservers name. A node that does not respond counts as down. A dry run and --accept-loss only
 * get the report.
 *
 * It always fails if a group has already run from this restore point, unless a member that has run
 * from it responds. Blocking. */
enum cli_exit live_group_check(struct backup_source *source, struct restore_plan *plan,
                               const struct replica_plan *replicas);

#endif
