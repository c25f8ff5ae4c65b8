/* Tells the user which cluster a command goes to, since a profile or a variable is easily
 * forgotten. */
#ifndef ADMIN_PROFILE_ADVICE_H
#define ADMIN_PROFILE_ADVICE_H

#include "admin/cli.h"

/* Names the profile, which may be NULL, if the command may change something and cli->err is a
 * terminal. */
void profile_tell_used(struct cli *cli, const struct cli_command *command, const char *profile);

/* Warns unless a command without options would go to the nameserver at this loopback port. */
void profile_warn_unless_local(struct cli *cli, int port);

#endif
