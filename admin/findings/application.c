#include "admin/findings/application.h"

#include "admin/cluster/replica_status.h"
#include "admin/findings/finding.h"
#include "admin/format/output.h"

void application_findings(const struct cli *cli, const json_t *groups, json_t *findings)
{
    (void)cli;
    json_int_t expired = 0;
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *leader = group_leader_row(json_array_get(groups, i));
        const json_t *counters = json_object_get(json_object_get(leader, "status"), "counters");
        expired += json_member_number(counters, "expired");
    }
    if (expired > 0) {
        finding_add(findings, FINDING_TRANSACTIONS_EXPIRED, "transactions",
                    json_pack("{s:I}", "count", expired));
    }
}
