/* Searches all broker groups of a topic for a message key. A search that stops early returns a
 * cursor, from which a later call continues.
 *
 * The cursor lists the unfinished broker groups: "BROKER:POSITION:TIME,...". */
#ifndef ADMIN_CLUSTER_MESSAGES_KEY_WALK_H
#define ADMIN_CLUSTER_MESSAGES_KEY_WALK_H

#include "admin/cluster/messages/lookup.h"
#include "admin/cluster/messages/search_limits.h"
#include "admin/cluster/requests/fan_out.h"

struct key_walk {
    struct fan_out fan;
    uint64_t deadline_ms;
    const char *cursor; /* Borrowed. */
    struct buf next;
    bool stopped; /* A reachable broker group has more messages left to search. */
    bool late;
    bool gap; /* A broker could not list all messages with the key. */
};

/* Begins a search. After a failure, walk->fan.code holds it. Always end with key_walk_close(). */
void key_walk_open(struct cli *cli, struct key_walk *walk, const char *topic,
                   const struct search_options *options);
void key_walk_close(struct key_walk *walk);

/* Appends the matches in `group`, which fan_next() returned last, to `rows`, and records the result
 * in the fan-out. */
enum cli_exit key_walk_visit(struct key_walk *walk, const struct broker_data *group,
                             const struct lookup *lookup, json_t *rows);

/* Reports the broker groups that were down and so not searched. Returns the command's result. */
enum cli_exit key_walk_end(struct key_walk *walk);
/* Gives the user the cursor if the search stopped early. Call it after key_walk_end() and before
 * printing the rows. */
void key_walk_tell_cursor(struct key_walk *walk, json_t *rows);

/* True if all messages were searched, so that an empty result proves that nothing matches. */
bool key_walk_is_complete(const struct key_walk *walk);

#endif
