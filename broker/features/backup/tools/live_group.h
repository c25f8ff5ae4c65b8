/* A restored majority supersedes every member that it meets, and a restored minority never joins.
 * Neither is what an operator wants of a group that still serves. */
#ifndef BROKER_FEATURES_BACKUP_TOOLS_LIVE_GROUP_H
#define BROKER_FEATURES_BACKUP_TOOLS_LIVE_GROUP_H

#include "broker/features/backup/tools/restore_plan.h"
#include "broker/host/rules/replica_plan.h"

/* Fails, with a report, if a group that `plan` restores still serves in an older epoch. It asks the
 * configured members as the restored replica would, and then the route. What does not respond is
 * taken to be down. A dry run and --accept-loss only get the report.
 *
 * It always fails for a spent point, unless a member that has run from it responds. Blocking.
 */
enum cli_exit live_group_check(struct backup_source *source, struct restore_plan *plan,
                               const struct replica_plan *replicas);

#endif
