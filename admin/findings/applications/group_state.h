/* Answers "is this consumer group well?" in one word. Pure; any thread. */
#ifndef ADMIN_FINDINGS_APPLICATIONS_GROUP_STATE_H
#define ADMIN_FINDINGS_APPLICATIONS_GROUP_STATE_H

#include "admin/findings/applications/own_findings.h"

bool group_state_exists(const char *word);

/* Adds the totals of `parts`, an array with each broker group's figures, to `group`: `topics`, and
 * those of consumer_figures.h. A total is left out unless every part has it. */
void group_state_add_totals(json_t *group, const json_t *parts);

/* Adds `findings` and `state` to `group`, which has its name in `group`, and its totals. Returns
 * the state's rank, where 0 is the worst. */
size_t group_state_judge(json_t *group, const struct own_findings *own);

#endif
