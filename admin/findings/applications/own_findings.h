/* The findings about single consumer groups and topics. Unlike the diagnosis, they need only Get on
 * that group or topic, and are not limited to the first subjects. Failed requests are not reported.
 */
#ifndef ADMIN_FINDINGS_APPLICATIONS_OWN_FINDINGS_H
#define ADMIN_FINDINGS_APPLICATIONS_OWN_FINDINGS_H

#include "admin/cli.h"

#include <jansson.h>

struct own_findings {
    json_t *reports;  /* As in struct application_facts. */
    json_t *by_group; /* Maps a consumer group to its [index of a report, observation] pairs. */
    size_t broker_count;
    bool complete;       /* Every leader has told all, so a subject without findings has none. */
    json_int_t delay_ms; /* The highest findingDelayMs; 0 if no replica has reported. */
};

/* Asks the replicas about one consumer group or, with NULL, about everything. */
void own_findings_read(const struct cli *cli, const char *group, struct own_findings *own);
/* Accepts a zeroed struct. */
void own_findings_close(struct own_findings *own);

/* Each returns a new list of findings (finding.h). */
json_t *own_findings_of_group(const struct own_findings *own, const char *group);
json_t *own_findings_of_topic(const struct own_findings *own, const char *topic);

#endif
