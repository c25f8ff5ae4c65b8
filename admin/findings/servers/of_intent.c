#include "admin/findings/servers/of_intent.h"

#include "admin/cluster/health/tolerance.h"
#include "admin/cluster/replica_status.h"
#include "admin/findings/base/survey.h"
#include "admin/format/output.h"
#include "common/remoting/cluster/group_intent.h"

static void add_pin(const struct topology_group *group, bool holds, json_t *findings)
{
    finding_add(findings, FINDING_LEADER_PINNED, group->name.text,
                json_pack("{s:[s], s:i, s:b}", "groups", group->name.text, "node",
                          (int)group->pinned, "elsewhere", !holds));
}

static void add_count(const struct topology *topology, const struct topology_group *recorded,
                      const struct intent_gap *gap, json_t *group, json_t *findings)
{
    bool moves = false;
    for (size_t i = 0; i < topology->move_count; i++) {
        moves |= topology->moves[i].group == recorded->number;
    }
    json_object_set_new(group, "missingReplicas", json_integer(gap->missing));
    int present = (int)gap->intended + (int)gap->surplus - (int)gap->missing;
    if (gap->missing > 0 || (gap->surplus > 0 && !moves)) {
        finding_on_group(findings,
                         gap->missing > 0 ? FINDING_UNDER_REPLICATED : FINDING_OVER_REPLICATED,
                         recorded->name.text,
                         json_pack("{s:i, s:i, s:b, s:b}", "present", present, "intended",
                                   (int)gap->intended, "moving", moves, "pair", present == 2));
    }
    if (gap->missing > 0 && row_health(group) == HEALTH_OK) {
        json_object_set_new(group, "health", json_string(health_word(HEALTH_UNDER_REPLICATED)));
        json_object_set_new(group, "healthy", json_false());
    }
}

void intent_findings(const struct topology *topology, json_t *group, json_t *findings)
{
    const struct topology_group *recorded =
        topology_group_named(topology, slice_text(json_member_word(group, "group")));
    const json_t *leader = group_leader_row(group);
    struct node_set voters = replica_voters(leader);
    struct intent_gap gap = intent_compare(topology, recorded, &voters);
    if (recorded == NULL) {
        return;
    }
    if (gap.intended != 0) {
        json_object_set_new(group, "intendedReplicas", json_integer(gap.intended));
    }
    if (gap.intended != 0 && leader != NULL) {
        add_count(topology, recorded, &gap, group, findings);
    }
    if (recorded->pinned != 0) {
        json_object_set_new(group, "pinnedLeader", json_integer(recorded->pinned));
        add_pin(recorded, json_member_number(leader, "memberId") == recorded->pinned, findings);
    }
}

void intent_findings_of_metadata(const struct topology *topology, json_t *findings)
{
    if (topology->groups[0].pinned != 0) {
        add_pin(&topology->groups[0], true, findings);
    }
}
