/* Combines the broker groups' observations of one owner's unfinished or lost work, and chooses the
 * sentences of unfinished_table.h that apply. Pure; any thread. */
#ifndef ADMIN_FINDINGS_APPLICATIONS_UNFINISHED_EVIDENCE_H
#define ADMIN_FINDINGS_APPLICATIONS_UNFINISHED_EVIDENCE_H

#include <jansson.h>

/* Each takes an array of at least one observation, and returns a finding's new evidence. */
json_t *evidence_of_risk(const json_t *observations);
json_t *evidence_of_filling(const json_t *observations);
json_t *evidence_of_loss(const json_t *observations);

#endif
