/* Finds and controls mirrors, the broker groups that copy a broker of a source cluster, and judges
 * their progress. Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_MIGRATE_MIRRORS_H
#define ADMIN_MIGRATE_MIRRORS_H

#include "admin/cluster/brokers.h"
#include "common/remoting/mirror/mirror_protocol.h"

#include <jansson.h>

struct mirror {
    const struct broker_data *group;
    char name[NAME_MAX_SIZE + 1];
    /* The latest response to REQUEST_RAFTMQ_MIRROR_STATUS, or NULL if no leader responded. */
    json_t *status;
    enum mirror_phase phase;
};

/* The mirrors that a command works on. A zeroed struct is empty. */
struct mirrors {
    struct brokers brokers;
    struct mirror *at;
    size_t count;
    bool all; /* These are all of the cluster's mirrors, rather than one chosen by name. */
};

/* Lists the broker groups at the nameservers of `cli` that are mirrors or do not respond. If `name`
 * is set, lists only that group. End with mirrors_close(), even after a failure. */
enum cli_exit mirrors_open(struct cli *cli, const char *name, struct mirrors *mirrors);
void mirrors_close(struct mirrors *mirrors);

/* Reads the mirror's status again, and reports nothing. After a failure, returns false and leaves
 * `status` and `phase` unchanged. */
bool mirror_refresh(struct cli *cli, struct mirror *mirror);
/* Like mirror_refresh(), but reports a failure. A broker that does not support mirroring is left
 * without a status. */
enum cli_exit mirror_read(struct cli *cli, struct mirror *mirror);

/* An operator's request to a mirror: the fields of REQUEST_RAFTMQ_MIRROR_CONTROL. */
struct mirror_wish {
    const char *action;
    int64_t rate; /* The copy's rate limit in bytes per second, or 0 for none. */
    bool stop;
    struct slice source;
};

/* Sends the request to the broker group, which records it in its log. Updates `mirror` with the
 * resulting status. */
enum cli_exit mirror_control(struct cli *cli, struct mirror *mirror, struct mirror_wish wish);

/* Returns the mirror engine's report, borrowed from the status, or NULL if the leader has no recent
 * one. */
const json_t *mirror_report(const struct mirror *mirror);
/* Returns the store time of the newest copied message, or of a standby's newest entry. Returns 0 if
 * there is none. */
json_int_t mirror_last_store_ms(const struct mirror *mirror);
/* Returns a new JSON object with the mirror's row for `migrate status`. Its "problems" array is
 * empty if the mirror is healthy. */
json_t *mirror_row(const struct mirror *mirror);
/* Returns a new JSON string that warns of a new source broker which no mirror copies. Returns NULL
 * if there is none, or if only one mirror was opened by name. *reporter is the index of the mirror
 * that saw the broker. */
json_t *mirrors_left_behind(const struct mirrors *mirrors, size_t *reporter);
/* Prints each mirror's row, problems and warnings. Returns true if no mirror has a problem. */
bool mirrors_print(struct cli *cli, const struct mirrors *mirrors);

#endif
