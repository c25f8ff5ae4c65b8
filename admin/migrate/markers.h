/* The last commits of a fenced Apache broker (common/remoting/last_commits.h), for `migrate
 * unfence`. Both functions block, and return false after noting a trouble in the survey. */
#ifndef ADMIN_MIGRATE_MARKERS_H
#define ADMIN_MIGRATE_MARKERS_H

#include "admin/migrate/survey.h"
#include "common/remoting/last_commits.h"

/* It changes nothing. A master that an election or a restart gave its role back stores retries and
 * due delays, from `stores_since_ms` at the earliest; INT64_MAX for one that stands still. */
WARN_UNUSED bool markers_find(struct survey *survey, int64_t stores_since_ms,
                              struct last_commits *commits);
/* When the master stores again, but before it checks back. */
WARN_UNUSED bool markers_write(struct survey *survey, const struct last_commits *commits);

#endif
