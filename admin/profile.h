/* Profiles: the options that reach a cluster, kept under a name in
 * ~/.config/raftmq/profiles/NAME.conf, a properties file with the options' long names as keys. */
#ifndef ADMIN_PROFILE_H
#define ADMIN_PROFILE_H

#include "admin/cli.h"
#include "common/base/arena.h"

/* The options of every command that contacts a cluster. NULL, 0, false: not given. */
struct common_options {
    const char *nameservers;
    const char *output;
    int64_t timeout_ms;
    struct cli_tls tls;
    const char *credentials_file;
    const char *profile;
};

/* Fills what *options lacks from the profile that --profile or $RAFTMQ_PROFILE names. Without
 * either, the current profile applies unless an option or a variable names nameservers. Credentials
 * in the environment beat a profile's. The texts are in `arena`. Errors: CLI_USAGE  reported. */
WARN_UNUSED enum cli_exit profile_apply(struct cli *cli, struct common_options *options,
                                        struct arena *arena);

/* The nameservers that the environment names; NULL if it names none. */
const char *nameservers_of_environment(void);
/* The list with semicolons, and with port 9876 for each address that has none. */
const char *nameservers_with_ports(const char *list, struct arena *arena);

#endif
