#include "admin/format/prompt.h"

#include "admin/format/progress.h"
#include "admin/format/terminal.h"

#include <string.h>
#include <strings.h>
#include <unistd.h>

bool prompt_is_possible(const struct cli *cli)
{
    if (cli->on_behalf != NULL || cli->results != NULL || cli->err == NULL || cli->json ||
        !isatty(terminal_descriptor(cli->out)) || !isatty(STDIN_FILENO) ||
        !isatty(terminal_descriptor(cli->err))) {
        return false;
    }
    // A shell makes a typed command the leader of the terminal's foreground process group. A
    // command in a script, or in the background, is not.
    pid_t foreground = tcgetpgrp(STDIN_FILENO);
    return foreground <= 0 || foreground == getpid();
}

enum cli_exit prompt_go_on(struct cli *cli)
{
    char answer[16] = "";
    progress_note("nothing was changed");
    fprintf(cli->err, "Go on? [y/N] ");
    fflush(cli->err);
    bool agreed = fgets(answer, sizeof answer, stdin) != NULL &&
                  (strcasecmp(answer, "y\n") == 0 || strcasecmp(answer, "yes\n") == 0);
    progress_note("%s", "");
    return agreed ? CLI_OK : cli_fail(cli, CLI_FAILED, "nothing was changed");
}
