/* A finding names one thing that is wrong, or worth knowing, and says what to do about it. The
 * status, `doctor` and the console show the same findings. Pure; any thread.
 *
 * A list of findings is a JSON array of objects:
 *
 *   code, severity   from the finding's row in cluster_table.h or application_table.h
 *   subject          what it is about; a code occurs once for each subject
 *   evidence         names, numbers and lists, from which the texts are made in any language
 *   detail, remedy   the row's texts, filled with the evidence (template.h)
 *   symptoms         the codes that were folded into it, if any
 *   measured         true if only `doctor` can find it, and not the status
 *   check, status    as `doctor` has always printed them: a broad kind, and "ok" or "problem" */
#ifndef ADMIN_FINDINGS_FINDING_H
#define ADMIN_FINDINGS_FINDING_H

#include "admin/findings/application_table.h"
#include "admin/findings/cluster_table.h"
#include "common/base/check.h"

#include <jansson.h>
#include <stdbool.h>

enum severity {
    SEVERITY_CRITICAL, /* Clients are affected now. */
    SEVERITY_PROBLEM,  /* The cluster is degraded. Only these two make `doctor` fail. */
    SEVERITY_WARNING,  /* Someone should look. An application's mistake is never more than this. */
    SEVERITY_NOTE,
};

/* X(name, code, severity, check, text, remedy). Codes never change. */
#define FINDING_TABLE(X) CLUSTER_FINDINGS(X) APPLICATION_FINDINGS(X)

/* X(symptom, cause, key): a symptom is folded into a cause if their evidence shares a value of this
 * member, which may be a list in either. With NULL as the key, it always is. */
#define FOLD_TABLE(X) CLUSTER_FOLDS(X) APPLICATION_FOLDS(X)

enum finding_code {
#define FINDING_NAME(name, ...) FINDING_##name,
    FINDING_TABLE(FINDING_NAME)
#undef FINDING_NAME
        FINDING_COUNT
};

enum { FINDING_LIST_MAX = 64 }; /* A list in the evidence grows no further. */

/* Takes `evidence`, an object. If the list has this code and subject already, the two are merged:
 * lists are united, and other members keep their first value. */
void finding_add(json_t *findings, enum finding_code code, const char *subject, json_t *evidence);

bool finding_has_code(const json_t *finding, enum finding_code code);

/* Appends a check of `doctor` that has found nothing: {check, subject, status, detail}. */
void finding_passed(json_t *findings, const char *check, const char *subject, const char *format,
                    ...) PRINTF_LIKE(4, 5);

/* Appends a check that has failed, and that a finding explains: the same members, a "remedy", and
 * "symptom". People are not shown these rows, but scripts go by their `check` and `subject`. */
void finding_symptom(json_t *findings, const char *check, const char *subject, const char *detail);

/* Folds symptoms into their causes, keeps the problems among them as rows of finding_symptom(), and
 * puts the most severe first. */
void findings_conclude(json_t *findings);

/* Whether one of them is critical or a problem. */
bool findings_have_problem(const json_t *findings);

/* The table as a new array of {code, severity, check, text, remedy, foldsInto}. */
json_t *findings_describe(void);

#endif
