/* Reading the result of groups_status() by node instead of by replica. Pure. */
#ifndef ADMIN_FINDINGS_SURVEY_H
#define ADMIN_FINDINGS_SURVEY_H

#include "admin/findings/finding.h"
#include "common/base/host.h"

/* One replica's row, with what surrounds it. All members are borrowed. */
struct sighting {
    const json_t *groups;
    const json_t *group;
    const json_t *rows; /* Of its group. */
    const json_t *row;
    const json_t *report; /* replica_report(); NULL if it did not respond. */
    const char *name;     /* Of its group. */
    const char *address;
    json_int_t node; /* As it says, or else as its peers list its address; 0: not known. */
    char host[HOST_TEXT_SIZE];
    size_t group_index;
    size_t next_row;
};

/* Steps to the next replica of any group; false after the last. */
bool sighting_next(struct sighting *at);

#define SIGHTING_FOREACH(at, all) for (struct sighting at = {.groups = (all)}; sighting_next(&at);)

/* What a replica's report says of another member; NULL if it does not list that node. */
const json_t *report_member(const json_t *report, json_int_t node);

/* Gives "memberId" to the rows of replicas that did not respond. Only for display: elsewhere that
 * member means that the replica has responded. */
void survey_name_absent(json_t *groups);

/* finding_add() about the replica's node. It adds {node, host, groups} to the evidence. */
void finding_on_node(json_t *findings, enum finding_code code, const struct sighting *at,
                     json_t *evidence);

/* finding_add() about a broker group, which it adds to the evidence's "groups". All groups with
 * equal evidence share one finding. */
void finding_on_group(json_t *findings, enum finding_code code, const char *group,
                      json_t *evidence);

#endif
