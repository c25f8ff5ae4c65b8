/* Shows on a terminal what a slow command is doing, and lets an interrupted one say what it has
 * done. There is one such command per process. Without one, as in the console, nothing here has an
 * effect. Any thread. */
#ifndef ADMIN_FORMAT_PROGRESS_H
#define ADMIN_FORMAT_PROGRESS_H

#include "admin/cli.h"

#define PROGRESS_INTERRUPTED "the command was interrupted"

/* Takes SIGINT and SIGTERM. On a terminal it replaces cli->out and cli->err, so that any output
 * first erases the line of progress. A command that `only_reads` ends at once when it is
 * interrupted; another one has a second to report its changes. */
void progress_begin(struct cli *cli, bool only_reads);

/* For a command whose normal end is a signal: gives the signals back, and shows nothing more. */
void progress_stop(void);

/* Restores the streams. After an interrupt, it ends the process by that signal. */
void progress_end(struct cli *cli);

/* Says what has been done so far, as in "deleted 12 of 200 groups". */
void progress_note(const char *format, ...) PRINTF_LIKE(1, 2);

/* Call before each request. False after an interrupt: it must not be sent. */
[[nodiscard]] bool progress_request(const char *address);
void progress_response(void);

/* Call before another program takes the terminal. False after an interrupt: it must not start. */
[[nodiscard]] bool progress_give_way(void);

#endif
