/* Where a search for messages stops, and how it is continued.
 *
 * A search that stops early keeps its matches and gives a cursor. The same command with --cursor
 * returns the next ones. */
#ifndef ADMIN_CLUSTER_SEARCH_LIMITS_H
#define ADMIN_CLUSTER_SEARCH_LIMITS_H

#include "admin/cli.h"
#include "common/base/slice.h"

struct search_options {
    const char *cursor;    /* NULL: from the beginning. */
    int64_t time_limit_ms; /* 0: none. */
};

/* The flags of a member `search`. */
// clang-format off
#define SEARCH_FLAGS(type)                                                                         \
    {'C', "cursor", CLI_TEXT, "CURSOR", "continue a search where it stopped",                      \
     offsetof(type, search.cursor), 0, 0},                                                         \
    {'L', "time-limit", CLI_NUMBER, "MS", "stop after this time, and show the matches so far",     \
     offsetof(type, search.time_limit_ms), 1, INT32_MAX}
// clang-format on

/* The monotonic time at which a search that begins now stops; 0: never. It leaves the last request
 * its timeout before the command's own deadline. */
uint64_t search_deadline(const struct cli *cli, const struct search_options *options);
bool search_is_late(uint64_t deadline_ms);

/* Say that the result is incomplete, because of time or else of a limit, and where it goes on. In
 * JSON output, the last of the `rows` that are yet to be printed says so too, if there is one. */
void search_tell_cursor(struct cli *cli, bool late, const char *cursor, struct json_t *rows);

/* A place in a scan that takes the queues in order of broker group and id. */
struct queue_cursor {
    struct slice broker; /* Empty: before all. */
    int32_t queue;
    int64_t offset;
};

/* Borrows text, which may be NULL. A failure is reported. */
WARN_UNUSED enum cli_exit queue_cursor_parse(struct cli *cli, const char *text,
                                             struct queue_cursor *cursor);
/* Negative if the scan has finished that queue, 0 if it stands in it. */
int queue_cursor_order(const struct queue_cursor *cursor, struct slice broker, int32_t queue);

/* Report a cursor that this command did not give. */
enum cli_exit search_bad_cursor(struct cli *cli);

#endif
