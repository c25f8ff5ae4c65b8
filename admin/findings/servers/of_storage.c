#include "admin/findings/servers/of_storage.h"

#include "admin/format/output.h"

#include <string.h>

static const struct {
    const char *fault;
    const char
        *write_error; /* Earlier releases report only this. NULL if it has other causes too. */
    enum finding_code code;
} faults[] = {
    {"missing", "No such file or directory", FINDING_DATA_DIRECTORY_MISSING},
    {"readOnly", "Read-only file system", FINDING_DISK_READ_ONLY},
    {"inodes", NULL, FINDING_INODES_EXHAUSTED},
};

bool storage_judge(json_t *findings, const struct sighting *at, const json_t *facts)
{
    for (size_t i = 0; i < OUTPUT_COUNT(faults); i++) {
        const char *error = faults[i].write_error;
        if (strcmp(json_member_word(facts, "diskFault"), faults[i].fault) == 0 ||
            (error != NULL && strcmp(json_member_word(facts, "fsyncError"), error) == 0)) {
            finding_on_node(findings, faults[i].code, at, json_object());
            return true;
        }
    }
    return false;
}

void storage_findings(const json_t *groups, json_t *findings)
{
    SIGHTING_FOREACH(at, groups)
    {
        storage_judge(findings, &at,
                      at.report != NULL ? at.report : json_object_get(at.row, "disk"));
    }
}
