#include "admin/findings/base/survey.h"

#include "admin/cluster/replica_status.h"
#include "admin/format/output.h"

#include <string.h>

static json_int_t node_at(const json_t *rows, const char *address)
{
    for (size_t r = 0; r < json_array_size(rows); r++) {
        const json_t *members = json_object_get(replica_report(json_array_get(rows, r)), "members");
        for (size_t m = 0; m < json_array_size(members); m++) {
            const json_t *member = json_array_get(members, m);
            if (strcmp(json_member_word(member, "clientAddr"), address) == 0) {
                return json_member_number(member, "id");
            }
        }
    }
    return 0;
}

bool sighting_next(struct sighting *at)
{
    for (; at->group_index < json_array_size(at->groups); at->group_index++, at->next_row = 0) {
        at->group = json_array_get(at->groups, at->group_index);
        at->rows = json_object_get(at->group, "replicas");
        at->row = json_array_get(at->rows, at->next_row++);
        if (at->row == NULL) {
            continue;
        }
        at->report = replica_report(at->row);
        at->name = json_member_word(at->group, "group");
        at->address = json_member_word(at->row, "address");
        at->node = at->report != NULL ? json_member_number(at->report, "memberId")
                                      : node_at(at->rows, at->address);
        const char *colon = strrchr(at->address, ':');
        snprintf(at->host, sizeof at->host, "%.*s", colon == NULL ? 0 : (int)(colon - at->address),
                 at->address);
        return true;
    }
    return false;
}

const json_t *report_member(const json_t *report, json_int_t node)
{
    size_t i;
    const json_t *member;
    json_array_foreach(json_object_get(report, "members"), i, member)
    {
        if (json_member_number(member, "id") == node) {
            return member;
        }
    }
    return NULL;
}

void survey_name_absent(json_t *groups)
{
    SIGHTING_FOREACH(at, groups)
    {
        if (at.node != 0) {
            json_object_set_new((json_t *)at.row, "memberId", json_integer(at.node));
        }
    }
}

void finding_on_node(json_t *findings, enum finding_code code, const struct sighting *at,
                     json_t *evidence)
{
    char subject[32];
    snprintf(subject, sizeof subject, "node %lld", at->node);
    json_object_update_missing_new(evidence, json_pack("{s:I, s:s, s:[s]}", "node", at->node,
                                                       "host", at->host, "groups", at->name));
    finding_add(findings, code, subject, evidence);
}

/* Returns the subject of a finding with this code whose evidence differs from `evidence` only in
 * "groups"; or NULL. */
static const char *find_twin(const json_t *findings, enum finding_code code, json_t *evidence)
{
    size_t i;
    const json_t *finding;
    json_array_foreach(findings, i, finding)
    {
        json_t *known = json_object_get(finding, "evidence");
        if (finding_has_code(finding, code) &&
            json_object_set(evidence, "groups", json_object_get(known, "groups")) == 0 &&
            json_equal(evidence, known)) {
            return json_member_word(finding, "subject");
        }
    }
    return NULL;
}

void finding_on_group(json_t *findings, enum finding_code code, const char *group, json_t *evidence)
{
    const char *twin = find_twin(findings, code, evidence);
    json_object_set_new(evidence, "groups", json_pack("[s]", group));
    finding_add(findings, code, twin != NULL ? twin : group, evidence);
}
