#include "admin/format/output_version.h"

#include "common/base/buf.h"

#include <stdlib.h>
#include <string.h>

#define VARIABLE "RAFTMQ_OUTPUT_VERSION"

enum cli_exit output_version_read(struct cli *cli)
{
    const char *value = getenv(VARIABLE);
    if (value == NULL || value[0] == '\0') {
        return CLI_OK;
    }
    unsigned latest = (unsigned)strtoul(strchr(RAFTMQ_VERSION, '.') + 1, NULL, 10);
    for (unsigned release = 1; release <= latest; release++) {
        char name[16];
        snprintf(name, sizeof name, "0.%u", release);
        if (strcmp(value, name) == 0) {
            cli->output_release = release;
            return CLI_OK;
        }
    }
    return cli_fail(cli, CLI_USAGE, VARIABLE ": expected a release from 0.1 to 0.%u, not \"%s\"",
                    latest, value);
}

bool output_predates(const struct cli *cli, unsigned release)
{
    return cli->output_release != 0 && cli->output_release < release;
}

void output_versioned_table(const struct cli *cli, const json_t *rows, const struct column *columns,
                            size_t count, const struct inserted_column *inserted)
{
    struct column *kept = mem_alloc(count * sizeof *kept);
    size_t kept_count = 0;
    for (size_t i = 0; i < count; i++) {
        bool later = false;
        for (const struct inserted_column *at = inserted; at->title != NULL; at++) {
            later |= strcmp(at->title, columns[i].title) == 0 && output_predates(cli, at->release);
        }
        if (!later) {
            kept[kept_count++] = columns[i];
        }
    }
    output_table(cli->out, rows, kept, kept_count);
    free(kept);
}
