/* The last commits of a fenced Apache broker (common/remoting/mirror/last_commits.h), for `migrate
 * unfence`. Both functions block, and return false after noting a trouble in the survey. */
#ifndef ADMIN_MIGRATE_MARKERS_H
#define ADMIN_MIGRATE_MARKERS_H

#include "admin/migrate/survey.h"
#include "common/remoting/mirror/last_commits.h"

/* It changes nothing. The caller sets commits->since, and closes them in any case. */
WARN_UNUSED bool markers_find(struct survey *survey, struct last_commits *commits);
/* When the master stores again, but before it checks back. */
WARN_UNUSED bool markers_write(struct survey *survey, const struct last_commits *commits);

#endif
