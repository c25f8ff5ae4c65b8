#include "admin/findings/servers/disk_share.h"

#include "admin/findings/base/survey.h"
#include "admin/format/output.h"

enum { MIB = 1024 * 1024 };

static json_int_t mib(const json_t *report, const char *key)
{
    return json_member_number(report, key) / MIB;
}

/* Returns NULL unless all of the node's replicas have reported, and are on one disk. */
static json_t *small_share(const json_t *groups, json_int_t node)
{
    const json_t *first = NULL;
    json_int_t messages = 0;
    SIGHTING_FOREACH(at, groups)
    {
        if (at.node != node && at.node != 0) {
            continue;
        }
        first = first != NULL ? first : at.report;
        if (!json_equal(json_object_get(at.report, "diskId"), json_object_get(first, "diskId"))) {
            return NULL;
        }
        messages += mib(at.report, "logEndPosition") - mib(at.report, "logFirstPosition") +
                    mib(at.report, "historyStoreBytes");
    }
    json_int_t used = mib(first, "diskUsedBytes");
    return messages < used / 4 ? json_pack("{s:I, s:I}", "messagesMiB", messages, "usedMiB", used)
                               : NULL;
}

void findings_add_disk_share(const json_t *groups, json_t *findings)
{
    static const enum finding_code codes[] = {FINDING_DISK_FULL, FINDING_DISK_FILLING,
                                              FINDING_DISK_OVER_RATIO};
    for (size_t i = 0; i < json_array_size(findings); i++) {
        const json_t *finding = json_array_get(findings, i);
        json_int_t node = json_member_number(json_object_get(finding, "evidence"), "node");
        for (size_t k = 0; k < OUTPUT_COUNT(codes); k++) {
            json_t *share = finding_has_code(finding, codes[k]) ? small_share(groups, node) : NULL;
            if (share != NULL) {
                finding_add(findings, codes[k], json_member_word(finding, "subject"), share);
            }
        }
    }
}
