#include "admin/findings/servers/of_floating.h"

#include "admin/cluster/replica_status.h"
#include "admin/findings/base/survey.h"
#include "admin/format/output.h"

#include <string.h>

static const char *reported(const struct sighting *at, const char *key)
{
    return json_member_word(json_object_get(at->report, "floating"), key);
}

json_t *floating_holders(const json_t *groups, const json_t *group)
{
    json_t *rows = json_array();
    const char *address = "";
    SIGHTING_FOREACH(at, groups)
    {
        if (at.group != group || reported(&at, "address")[0] == '\0') {
            continue;
        }
        address = reported(&at, "address");
        if (strcmp(reported(&at, "state"), "free") != 0) {
            json_array_append_new(rows, json_pack("{s:s, s:s, s:I, s:s, s:s}", "group", at.name,
                                                  "address", address, "node", at.node, "host",
                                                  at.host, "state", reported(&at, "state")));
        }
    }
    if (json_array_size(rows) == 0 && address[0] != '\0') {
        json_array_append_new(rows, json_pack("{s:s, s:s, s:s}", "group",
                                              json_member_word(group, "group"), "address", address,
                                              "state", "unheld"));
    }
    return rows;
}

static void judge_holders(const json_t *holders, json_t *findings)
{
    for (size_t i = 0; i < json_array_size(holders); i++) {
        const json_t *row = json_array_get(holders, i);
        const char *address = json_member_word(row, "address");
        const char *group = json_member_word(row, "group");
        size_t sharing = 0;
        for (size_t n = 0; n < json_array_size(holders); n++) {
            sharing +=
                strcmp(json_member_word(json_array_get(holders, n), "address"), address) == 0;
        }
        if (json_object_get(row, "node") == NULL) {
            finding_add(findings, FINDING_FLOATING_UNHELD, address,
                        json_pack("{s:s, s:[s]}", "address", address, "groups", group));
        } else if (sharing > 1) {
            finding_add(findings, FINDING_FLOATING_CONTESTED, address,
                        json_pack("{s:s, s:[s], s:[s]}", "address", address, "groups", group,
                                  "hosts", json_member_word(row, "host")));
        }
    }
}

static void judge_keepalived(const struct sighting *at, json_t *findings)
{
    enum { FIRST_CHECK_MS = 3000 }; // keepalived asks a started node within a second.
    const char *state = reported(at, "keepalived");
    if (strcmp(state, "outdated") == 0 ||
        (strcmp(state, "absent") == 0 &&
         json_member_number(at->report, "uptimeMs") > FIRST_CHECK_MS)) {
        finding_add(findings, FINDING_KEEPALIVED_UNREADY, state,
                    json_pack("{s:[s], s:[s]}", state, at->host, "groups", at->name));
    }
}

void floating_findings(const json_t *groups, json_t *findings)
{
    SIGHTING_FOREACH(at, groups)
    {
        judge_keepalived(&at, findings);
        if (json_member_number(json_object_get(at.report, "floating"), "absentGroups") > 0) {
            const char *address = reported(&at, "address");
            finding_add(findings, FINDING_FLOATING_TOO_FEW, address,
                        json_pack("{s:s, s:[s]}", "address", address, "hosts", at.host));
        }
        // Without a leader, no host may hold the address.
        if (at.row != group_leader_row(at.group)) {
            continue;
        }
        json_t *holders = floating_holders(groups, at.group);
        judge_holders(holders, findings);
        if (json_array_size(holders) == 0 && json_object_get(at.report, "floating") != NULL) {
            finding_on_group(findings, FINDING_FLOATING_MISSING, at.name,
                             json_pack("{s:s}", "setting", reported(&at, "setting")));
        }
        json_decref(holders);
    }
}
