/* Shows on a terminal what a slow command is doing, and lets an interrupted one say what it has
 * done. There is one such command per process. Without one, as in the console, nothing here has an
 * effect. Any thread. */
#ifndef ADMIN_FORMAT_PROGRESS_H
#define ADMIN_FORMAT_PROGRESS_H

#include "admin/cli.h"

/* Takes SIGINT and SIGTERM, which then end the process after one line about its progress. On a
 * terminal it replaces cli->out and cli->err, so that any output first erases the line that is
 * shown. */
void progress_begin(struct cli *cli, bool only_reads);

/* Gives the signals and the streams back. A command whose normal end is a signal calls it early. */
void progress_end(struct cli *cli);

/* Says what has been done so far, as in "deleted 12 of 200 groups". */
void progress_note(const char *format, ...) PRINTF_LIKE(1, 2);

/* Call before each request. After an interrupt, it does not return. */
void progress_request(const char *address);
void progress_response(void);

/* Call before another program takes the terminal. After an interrupt, it does not return. */
void progress_give_way(void);

#endif
