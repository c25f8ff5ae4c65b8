#include "admin/cluster/requests/copied_change.h"

enum cli_exit copied_change_end(struct fan_out *fan)
{
    enum cli_exit code = fan_end(fan, "it does not get the change now");
    if (code != CLI_OK && fan->answered > 0 && !fan->cli->dry_run) {
        cli_fail(fan->cli, code,
                 "%zu of %zu broker groups have the change; the cluster record brings it to the "
                 "others when they can take it, and without a record you must repeat the command",
                 fan->answered, fan->count);
    }
    return code;
}
