#include "admin/findings/older_verdicts.h"

#include "admin/cluster/replica_status.h"
#include "admin/findings/base/finding.h"
#include "admin/format/output_version.h"

void older_verdicts_apply(const struct cli *cli, json_t *groups, json_t *findings)
{
    size_t i;
    json_t *row;
    json_array_foreach(findings, i, row)
    {
        // Neither ends by itself, so a script that waits for the exit status 0 would hang.
        if ((output_predates(cli, 6) && finding_has_code(row, FINDING_BOUND_REACHED)) ||
            (output_predates(cli, 5) && finding_has_code(row, FINDING_UNDER_REPLICATED))) {
            json_object_update_new(row,
                                   json_pack("{s:s, s:s}", "severity", "warning", "status", "ok"));
        }
        if (output_predates(cli, 6) && finding_has_code(row, FINDING_TRANSACTIONS_UNPROVEN)) {
            json_object_update_new(row, json_pack("{s:s, s:s}", "code", "transactions-contradicted",
                                                  "check", "application"));
        }
    }
    json_array_foreach(groups, i, row)
    {
        if (output_predates(cli, 5) && row_health(row) == HEALTH_UNDER_REPLICATED) {
            json_object_update_new(
                row, json_pack("{s:s, s:b}", "health", health_word(HEALTH_OK), "healthy", true));
        }
    }
}
