/* A search by key through all broker groups of a topic, which a cursor continues.
 *
 * The cursor lists the groups that are not finished: "BROKER:POSITION:TIME,...". */
#ifndef ADMIN_CLUSTER_KEY_WALK_H
#define ADMIN_CLUSTER_KEY_WALK_H

#include "admin/cluster/fan_out.h"
#include "admin/cluster/lookup.h"
#include "admin/cluster/search_limits.h"

struct key_walk {
    struct fan_out fan;
    uint64_t deadline_ms;
    const char *cursor; /* Borrowed. */
    struct buf next;
    bool stopped; /* A group that responds has more to search. */
    bool late;
    bool gap; /* Some messages cannot be reached. */
};

/* A failure is kept in walk->fan. Always end with key_walk_close(). */
void key_walk_open(struct cli *cli, struct key_walk *walk, const char *topic,
                   const struct search_options *options);
void key_walk_close(struct key_walk *walk);

/* Append what the group that fan_next() gave last has, and note its result in the fan-out. */
enum cli_exit key_walk_visit(struct key_walk *walk, const struct broker_data *group,
                             const struct lookup *lookup, json_t *rows);

/* Name the groups that were not searched. Returns the command's result. */
enum cli_exit key_walk_end(struct key_walk *walk);
/* Then, before the rows are printed: give the cursor, if the search has stopped early. */
void key_walk_tell_cursor(struct key_walk *walk, json_t *rows);

/* Was everything searched, so that no match means that there is none? */
bool key_walk_is_complete(const struct key_walk *walk);

#endif
