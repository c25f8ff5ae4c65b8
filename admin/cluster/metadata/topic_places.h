/* Finds the broker groups that have a topic, and adds the topic to a group or removes it from one.
 * Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_METADATA_TOPIC_PLACES_H
#define ADMIN_CLUSTER_METADATA_TOPIC_PLACES_H

#include "admin/cluster/requests/roster.h"
#include "common/remoting/body_topic.h"

enum place_state { PLACE_UNKNOWN, PLACE_ABSENT, PLACE_PRESENT };

/* The state and configuration of a topic in one broker group. */
struct topic_place {
    const struct broker_data *broker;
    enum place_state state;
    /* Whether the cluster record says that the broker group has the topic. Used if the group is
     * down. */
    enum holding holding;
    /* The topic's configuration if `state` is PLACE_PRESENT. Borrows from `body`. */
    struct topic_config config;
    bool drains; /* The broker group supports draining: it keeps removed queues readable. */
    struct body body;
};

/* Reads the topic's current state from place->broker. The topic's name must outlive `place`. */
enum cli_exit topic_place_read(struct cli *cli, const char *topic, struct topic_place *place);

/* True if the topic exists in this broker group but has no queues, because it is being withdrawn
 * from the group. */
static inline bool topic_place_closed(const struct topic_place *place)
{
    return place->state == PLACE_PRESENT && place->config.read_queues == 0 &&
           place->config.write_queues == 0;
}

/* True if both the topic's configuration and its route let producers send to this broker group. */
bool topic_place_takes_messages(struct cli *cli, const char *topic,
                                const struct topic_place *place);
/* Fails if the place's broker group is being retired. Passes if there is no cluster record, or no
 * right to read it. */
enum cli_exit topic_place_check_staying(struct cli *cli, const struct topic_place *place);

struct topic_places {
    const char *topic;
    const char *only; /* The --broker option; borrowed. */
    bool creates;     /* Set by a caller that will create the topic if it does not exist. */
    struct brokers brokers;
    size_t count;
    struct topic_place *places; /* The topic's state in each broker group, sorted by group name. */
};

/* Lists the broker groups without asking them about the topic yet, and checks that `broker` is one
 * of them unless it is NULL. Always end with topic_places_close(). */
enum cli_exit topic_places_open(struct cli *cli, const char *topic, const char *broker,
                                struct topic_places *places);
void topic_places_close(struct topic_places *places);
/* Reads the topic from each broker group whose state is PLACE_UNKNOWN. A group that fails stays
 * unknown, and nothing is reported. */
void topic_places_survey(struct cli *cli, struct topic_places *places);
/* NULL if there is no such broker group. */
struct topic_place *topic_places_find(const struct topic_places *places, const char *broker);

/* After topic_places_survey(), picks the configuration to copy to a further broker group. *model is
 * NULL if the topic is new. Fails if the route or the cluster record shows the topic only on groups
 * that did not respond. If `creates` is set and a silent group may have the topic, the result is
 * that of tell_maybe_there(). */
enum cli_exit topic_places_model(struct cli *cli, const struct topic_places *places,
                                 const struct topic_place **model);

#define KEYS_MOVE                                                                                  \
    "ordering keys of %s move to other queues, so a key's new messages can overtake its unread "   \
    "ones"

#define KEYS_CHOOSE_QUEUES                                                                         \
    "messages of %s with an idempotency key go to any queue of the key's home, so they keep no "   \
    "order, and batches of them are rejected"

#define WINDOW_IS_PER_GROUP                                                                        \
    "each broker group deduplicates by itself, so a send to %s that is retried at another one is " \
    "stored twice despite unique.key.window; use one broker group, or `raftmq topic idempotent`"

/* May producers choose this topic's queues by an ordering key? */
bool topic_may_have_keys(const struct topic_config *config);
/* Returns the value of a topic attribute, or an empty slice if it is not set. */
struct slice topic_attribute(const struct topic_config *config, const char *name);

/* Creates or updates the topic with `config`, except for its attributes. `changes` lists attribute
 * changes, or is NULL for none. */
enum cli_exit topic_write(struct cli *cli, const struct broker_data *broker,
                          const struct topic_config *config, const char *changes);
/* Like topic_write(), but also sets the request field named `flag` to true, unless `flag` is
 * NULL. */
enum cli_exit topic_write_flagged(struct cli *cli, const struct broker_data *broker,
                                  const struct topic_config *config, const char *changes,
                                  const char *flag);

/* For an idempotent topic, warns that adding a broker group does not change its homes, the groups
 * that deduplicate its keys. */
void topic_tell_homes_stay(struct cli *cli, const char *topic, const struct topic_config *config);

/* Creates the topic on a further broker group, with the attributes of `config` and then `changes`.
 * Also copies its consumer groups' settings and request modes from the broker groups that have
 * it. */
enum cli_exit topic_copy(struct cli *cli, const struct topic_places *places,
                         const struct broker_data *target, const struct topic_config *config,
                         const char *changes);

/* Delete the topic in one broker group and take that group out of its route. */
enum cli_exit topic_delete_at(struct cli *cli, const struct topic_place *place);

/* Reports a name that no topic can have. */
enum cli_exit topic_name_check(struct cli *cli, const char *topic);

#endif
