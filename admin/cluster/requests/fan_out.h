/* Sends one request to every broker group. A command's result either covers all groups or names the
 * missing ones.
 *
 * The folder admin/cluster holds the CLI's ways to find, query and change a cluster. A cluster's
 * state is spread over broker groups, any of which may be down, so most commands use this loop:
 *
 *     struct fan_out fan;
 *     fan_open(cli, &fan, options->broker);
 *     FAN_OUT(group, &fan) { fan_note(&fan, read_group(cli, group, rows)); }
 *     enum cli_exit code = fan_end(&fan, FAN_NOT_SHOWN);
 *     if (fan_has_result(&fan)) { print the rows }
 *     fan_close(&fan);
 *
 * The loop continues after an unreachable group. It stops after a rejection, unless `persists` is
 * set. Failures are reported. */
#ifndef ADMIN_CLUSTER_REQUESTS_FAN_OUT_H
#define ADMIN_CLUSTER_REQUESTS_FAN_OUT_H

#include "admin/cluster/brokers.h"

struct fan_out {
    struct cli *cli;
    const char *only;       /* The one broker group to visit, or NULL for all. Borrowed. */
    struct brokers brokers; /* All broker groups of the cluster, even after fan_open_topic(). */
    struct route route;     /* The topic's route. Only fan_open_topic() sets it. */
    size_t count;
    /* The broker groups to visit, sorted by name, including groups that are down. */
    const struct broker_data **groups;
    size_t next;
    const struct broker_data *current;
    size_t answered;
    /* The worst result so far. A rejection is worse than an unreachable group. */
    enum cli_exit code;
    bool persists;
};

/* Chooses all broker groups, or the one that a --broker option names. After a failure, fan->code
 * holds it and no group is visited. Always end with fan_close(). */
void fan_open(struct cli *cli, struct fan_out *fan, const char *only);
/* Like fan_open(), but chooses the broker groups in a topic's route, plus any group that is down
 * and may have the topic. */
void fan_open_topic(struct cli *cli, struct fan_out *fan, const char *topic, const char *only);
/* Removes a broker group from the fan-out. Call it before the first fan_next(). */
void fan_excuse(struct fan_out *fan, const struct broker_data *group);
/* Removes the broker groups that are down and certainly lack the topic; none if `topic` is NULL.
 * Call it before the first fan_next(). */
void fan_excuse_others(struct fan_out *fan, const char *topic);
void fan_close(struct fan_out *fan);

/* Returns the next broker group that has a registered replica, or NULL at the end. */
const struct broker_data *fan_next(struct fan_out *fan);
#define FAN_OUT(group, fan)                                                                        \
    for (const struct broker_data *group; ((group) = fan_next(fan)) != NULL;)

/* Records the result for the broker group that fan_next() returned last. */
void fan_note(struct fan_out *fan, enum cli_exit code);

#define FAN_NOT_SHOWN "its part is not shown"
#define FAN_NOT_CHANGED "repeat the command with -b when the group is back"

/* Reports each chosen broker group that is down, followed by the text `consequence`. Returns the
 * command's result. */
enum cli_exit fan_end(struct fan_out *fan, const char *consequence);

/* Restarts the fan-out for another round, without the broker groups already reported as
 * unreachable. */
void fan_again(struct fan_out *fan);

/* True if the command has output to show: all broker groups responded, or some did and the rest
 * were unreachable. */
bool fan_has_result(const struct fan_out *fan);

#endif
