/* Shows when retention deletes unfinished work. Brokers give that in the members deadlineTime,
 * deadlineRule, deadlineForecast and deadlinePassed. Pure. */
#ifndef ADMIN_FORMAT_DEADLINE_H
#define ADMIN_FORMAT_DEADLINE_H

#include "admin/cli.h"

#include <jansson.h>

#define DEADLINE_NOTES                                                                             \
    "KEPT UNTIL is the time from which retention can delete the oldest unfinished\n"               \
    "message. \"about\" marks a forecast at the present rate, and \"next trim\" a time\n"          \
    "that has passed.\n"

/* Copies the deadline of `from`, which may be NULL, unless `to` has an earlier one. */
void deadline_keep_earlier(json_t *to, const json_t *from);

/* Adds the text `keptUntil` to each row that has a deadline, unless the output is JSON. */
void deadlines_add_text(const struct cli *cli, json_t *rows);

#endif
