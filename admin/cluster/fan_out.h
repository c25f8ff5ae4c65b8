/* One request to every broker group. The result covers all groups, or names those that it lacks.
 *
 *     struct fan_out fan;
 *     fan_open(cli, &fan, options->broker);
 *     FAN_OUT(group, &fan) { fan_note(&fan, read_group(cli, group, rows)); }
 *     enum cli_exit code = fan_end(&fan, FAN_NOT_SHOWN);
 *     if (fan_has_result(&fan)) { print the rows }
 *     fan_close(&fan);
 *
 * A group that cannot be reached does not keep the request from the others. A rejection does,
 * unless `persists` is set. Failures are reported. */
#ifndef ADMIN_CLUSTER_FAN_OUT_H
#define ADMIN_CLUSTER_FAN_OUT_H

#include "admin/cluster/brokers.h"

struct fan_out {
    struct cli *cli;
    const char *only;       /* Borrowed; NULL: all. */
    struct brokers brokers; /* All groups, also after fan_open_topic(). */
    struct route route;     /* Only after fan_open_topic(). */
    size_t count;
    const struct broker_data **groups; /* The chosen ones by name, with those that are down. */
    size_t next;
    const struct broker_data *current;
    size_t answered;
    enum cli_exit code; /* The worst so far; a rejection outweighs an outage. */
    bool persists;
};

/* Choose all groups, or the one that a --broker option names. A failure is kept in fan->code, and
 * no group is visited then. Always end with fan_close(). */
void fan_open(struct cli *cli, struct fan_out *fan, const char *only);
/* The same for the groups in a topic's route, and those that are down and may have the topic. */
void fan_open_topic(struct cli *cli, struct fan_out *fan, const char *topic, const char *only);
/* Before the first visit: leave out a group, */
void fan_excuse(struct fan_out *fan, const struct broker_data *group);
/* or those that are down and surely lack the topic (NULL: none). */
void fan_excuse_others(struct fan_out *fan, const char *topic);
void fan_close(struct fan_out *fan);

/* The next group that has a registered replica; NULL at the end. */
const struct broker_data *fan_next(struct fan_out *fan);
#define FAN_OUT(group, fan)                                                                        \
    for (const struct broker_data *group; ((group) = fan_next(fan)) != NULL;)

/* Take the result of the group that fan_next() gave last. */
void fan_note(struct fan_out *fan, enum cli_exit code);

#define FAN_NOT_SHOWN "its part is not shown"
#define FAN_NOT_CHANGED "repeat the command with -b when the group is back"

/* Name each chosen group that is down, with what that means. Returns the command's result. */
enum cli_exit fan_end(struct fan_out *fan, const char *consequence);

/* Begin a further round, without the groups that were reported as not reached. */
void fan_again(struct fan_out *fan);

/* Is there a result to show, complete or not? */
bool fan_has_result(const struct fan_out *fan);

#endif
