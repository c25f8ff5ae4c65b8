/* The broker groups that mirror a source: finding them, steering them, and judging their progress.
 * Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_MIGRATE_MIRRORS_H
#define ADMIN_MIGRATE_MIRRORS_H

#include "admin/cluster/brokers.h"
#include "common/remoting/mirror/mirror_protocol.h"

#include <jansson.h>

struct mirror {
    const struct broker_data *group;
    char name[NAME_MAX_SIZE + 1];
    json_t *status; /* The latest response to RAFTMQ_MIRROR_STATUS; NULL: no leader responded. */
    enum mirror_phase phase;
};

/* Zeroed: empty. */
struct mirrors {
    struct brokers brokers;
    struct mirror *at;
    size_t count;
    bool all; /* No group was chosen by name. */
};

/* The groups at the nameservers of `cli` that have a mirror or do not respond; only `name`, unless
 * that is NULL. End with mirrors_close(), also after a failure. */
enum cli_exit mirrors_open(struct cli *cli, const char *name, struct mirrors *mirrors);
void mirrors_close(struct mirrors *mirrors);

/* Reads the status anew, and reports nothing. False: `status` and `phase` are as they were. */
bool mirror_refresh(struct cli *cli, struct mirror *mirror);
/* The same, but it reports a failure. A group that cannot mirror stays without a status. */
enum cli_exit mirror_read(struct cli *cli, struct mirror *mirror);

/* The fields of RAFTMQ_MIRROR_CONTROL. */
struct mirror_wish {
    const char *action;
    int64_t rate; /* Bytes a second; 0: no limit. */
    bool stop;
    struct slice source;
};

/* Records the wish in the group's log, and takes the status that follows. */
enum cli_exit mirror_control(struct cli *cli, struct mirror *mirror, struct mirror_wish wish);

/* The engine's report within the status; NULL if the leader has no recent one. Borrows. */
const json_t *mirror_report(const struct mirror *mirror);
/* The store time of the newest message, or that of a standby's newest entry; 0: none. */
json_int_t mirror_last_store_ms(const struct mirror *mirror);
/* A new object: one row of `migrate status`. Its "problems" are empty if all is well. */
json_t *mirror_row(const struct mirror *mirror);
/* A new sentence about a broker that the source has gained and that no group copies; NULL if there
 * is none, or if not all mirrors were opened. *reporter is the index of the mirror that has seen
 * it. */
json_t *mirrors_left_behind(const struct mirrors *mirrors, size_t *reporter);
/* Prints the rows of all, and their problems. Returns whether there is none. */
bool mirrors_print(struct cli *cli, const struct mirrors *mirrors);

#endif
