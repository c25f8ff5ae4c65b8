/* Questions to the person at the terminal. */
#ifndef ADMIN_FORMAT_PROMPT_H
#define ADMIN_FORMAT_PROMPT_H

#include "admin/cli.h"

/* Whether somebody would see a question and could respond: not in a script, with redirected
 * input or output, in a background job or the console. */
bool prompt_is_possible(const struct cli *cli);

/* Ask "Go on?". Anything but yes is reported as "nothing was changed", with CLI_FAILED. */
enum cli_exit prompt_go_on(struct cli *cli);

#endif
