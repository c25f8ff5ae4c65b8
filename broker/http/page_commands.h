/* Commands that only the console's pages need: a user's own rights, a user whose secret is no file,
 * and a message with its whole body. */
#ifndef BROKER_HTTP_PAGE_COMMANDS_H
#define BROKER_HTTP_PAGE_COMMANDS_H

#include "admin/cli.h"

extern const struct cli_command user_page_commands[];
extern const struct cli_command message_page_commands[];

#endif
