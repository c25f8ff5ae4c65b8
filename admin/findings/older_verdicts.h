/* Gives a diagnosis the verdicts that an older release's scripts expect (output_version.h). No
 * finding is hidden, and each keeps its text. Pure; any thread. */
#ifndef ADMIN_FINDINGS_OLDER_VERDICTS_H
#define ADMIN_FINDINGS_OLDER_VERDICTS_H

#include "admin/cli.h"

#include <jansson.h>

/* Changes the health of `groups` and the rows of `findings` in place, and borrows both. Call it
 * before findings_conclude(), which sorts by severity. */
void older_verdicts_apply(const struct cli *cli, json_t *groups, json_t *findings);

#endif
