/* The one answer to "what is wrong?". It starts from what groups_status() has seen, asks for what
 * else the judges in the of_*.h files need, and folds their findings. Reports no failure. */
#ifndef ADMIN_FINDINGS_DIAGNOSIS_H
#define ADMIN_FINDINGS_DIAGNOSIS_H

#include "admin/cli.h"

#include <jansson.h>

enum diagnosis_scope {
    DIAGNOSE_GROUPS,  /* Only these groups, which are a part of the cluster. */
    DIAGNOSE_CLUSTER, /* Also the nameservers, the record and the applications. */
    DIAGNOSE_HOSTS,   /* Also what takes a measurement or a new connection. */
};

struct diagnosis {
    json_t *findings;     /* New; see finding.h. Checks that passed come last, and have no code. */
    bool record_degraded; /* No group's health shows this. */
};

/* `groups` may be empty, and gets what record_findings() adds. */
struct diagnosis diagnose(struct cli *cli, json_t *groups, enum diagnosis_scope scope);

/* As node_groups_status(), but also for a node that is still waiting for the others. An empty array
 * if nothing responds there. */
json_t *diagnosis_survey_node(struct cli *cli, const char *address);

/* Prints each finding with its remedy, for a person. */
void diagnosis_print(FILE *out, const json_t *findings);

#endif
