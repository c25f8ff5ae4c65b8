/* Helpers for walking the result of groups_status() replica by replica, and for adding findings
 * about a replica's node or broker group. Pure. */
#ifndef ADMIN_FINDINGS_BASE_SURVEY_H
#define ADMIN_FINDINGS_BASE_SURVEY_H

#include "admin/findings/base/finding.h"
#include "common/base/cluster/host.h"

/* A sighting is one replica's row in the result of groups_status(), with its broker group and node.
 * All members are borrowed. */
struct sighting {
    const json_t *groups;
    const json_t *group;
    const json_t *rows; /* The rows of all replicas of the same broker group. */
    const json_t *row;
    const json_t *report; /* The row's replica_report(); NULL if the replica did not respond. */
    const char *name;     /* The name of the replica's broker group. */
    const char *address;
    /* The node id that the replica reports, or else that its peers list for its address; 0 if
     * unknown. */
    json_int_t node;
    char host[HOST_TEXT_SIZE];
    size_t group_index;
    size_t next_row;
};

/* Steps to the next replica of any group; false after the last. */
bool sighting_next(struct sighting *at);

#define SIGHTING_FOREACH(at, all) for (struct sighting at = {.groups = (all)}; sighting_next(&at);)

/* Returns the entry for `node` among the members in a replica's report; NULL if it is not
 * listed. */
const json_t *report_member(const json_t *report, json_int_t node);

/* Adds "memberId" to the rows of replicas that did not respond. Use it only for display, because
 * other code takes that member to mean that the replica has responded. */
void survey_name_absent(json_t *groups);

/* Calls finding_add() with the replica's node as the subject, and adds {node, host, groups} to the
 * evidence. */
void finding_on_node(json_t *findings, enum finding_code code, const struct sighting *at,
                     json_t *evidence);

/* Calls finding_add() for a broker group, and puts the group in the evidence's "groups". All groups
 * with equal evidence share one finding. */
void finding_on_group(json_t *findings, enum finding_code code, const char *group,
                      json_t *evidence);

#endif
