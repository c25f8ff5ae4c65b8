#include "admin/profile_advice.h"

#include "admin/format/terminal.h"
#include "admin/profile.h"
#include "common/base/scoped.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

void profile_tell_used(struct cli *cli, const struct cli_command *command, const char *profile)
{
    if (profile != NULL && !cli_only_reads(command) && cli->err != NULL &&
        isatty(terminal_descriptor(cli->err))) {
        cli_fail(cli, CLI_OK, "using profile %s (%s)", profile, cli->nameservers);
    }
}

static bool is_set(const char *variable)
{
    const char *value = getenv(variable);
    return value != NULL && value[0] != '\0';
}

static bool is_at(const char *nameservers, const char *host, int port)
{
    char address[32];
    snprintf(address, sizeof address, "%s:%d", host, port);
    return strcmp(nameservers, address) == 0;
}

void profile_warn_unless_local(struct cli *cli, int port)
{
    SCOPED(arena_close) struct arena arena = {};
    struct common_options options = {};
    bool readable = profile_apply(&(struct cli){}, &options, &arena) == CLI_OK;
    const char *named =
        options.profile != NULL ? options.nameservers : nameservers_of_environment();
    const char *list = nameservers_with_ports(named != NULL ? named : NAMESERVERS_DEFAULT, &arena);
    if (readable && (is_at(list, "127.0.0.1", port) || is_at(list, "localhost", port))) {
        return;
    }
    const char *source = options.profile != NULL    ? "profile "
                         : is_set("RAFTMQ_NAMESRV") ? "$RAFTMQ_NAMESRV"
                         : named != NULL            ? "$NAMESRV_ADDR"
                                                    : "the default nameserver";
    cli_fail(cli, CLI_OK,
             "warning: raftmq commands use %s%s (%s), not this cluster. To reach this cluster, run "
             "`%sexport RAFTMQ_NAMESRV=127.0.0.1:%d` in their shell",
             source, options.profile != NULL ? options.profile : "", readable ? list : "unreadable",
             is_set("RAFTMQ_PROFILE") ? "unset RAFTMQ_PROFILE; " : "", port);
}
