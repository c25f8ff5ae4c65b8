/* Asks the user at the terminal for confirmation. */
#ifndef ADMIN_FORMAT_PROMPT_H
#define ADMIN_FORMAT_PROMPT_H

#include "admin/cli.h"

/* Returns true if a user would see a question and could answer it. That is not so in a script, a
 * background job or the console, or with redirected input or output. */
bool prompt_is_possible(const struct cli *cli);

/* Asks "Go on?". Any answer but yes prints "nothing was changed" and returns CLI_FAILED. */
enum cli_exit prompt_go_on(struct cli *cli);

#endif
