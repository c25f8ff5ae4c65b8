/* Where a topic is, and putting it on a broker group or taking it off one.
 * Functions that return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_TOPIC_PLACES_H
#define ADMIN_CLUSTER_TOPIC_PLACES_H

#include "admin/cluster/roster.h"
#include "common/remoting/body_topic.h"

enum place_state { PLACE_UNKNOWN, PLACE_ABSENT, PLACE_PRESENT };

/* A topic in one broker group. */
struct topic_place {
    const struct broker_data *broker;
    enum place_state state;
    enum holding holding;       /* The record's word, if the broker group is down. */
    struct topic_config config; /* If present; borrows from body. */
    bool drains;                /* The broker group keeps removed queues readable. */
    struct body body;
};

/* Ask place->broker anew. The topic's name must outlive the place. */
enum cli_exit topic_place_read(struct cli *cli, const char *topic, struct topic_place *place);

/* It has no queues there, because it is being withdrawn. */
static inline bool topic_place_closed(const struct topic_place *place)
{
    return place->state == PLACE_PRESENT && place->config.read_queues == 0 &&
           place->config.write_queues == 0;
}

/* Do its configuration and its route let producers send there? */
bool topic_place_takes_messages(struct cli *cli, const char *topic,
                                const struct topic_place *place);
/* Fails if its broker group is being retired. Passes without a record or the right to read it. */
enum cli_exit topic_place_check_staying(struct cli *cli, const struct topic_place *place);

struct topic_places {
    const char *topic;
    const char *only; /* The --broker option; borrowed. */
    bool creates;     /* Set by a caller that creates the topic if it is new. */
    struct brokers brokers;
    size_t count;
    struct topic_place *places; /* One for each broker group, by name. */
};

/* List the broker groups, none of them asked yet, and check `broker` (NULL: none is named). Always
 * end with topic_places_close(). */
enum cli_exit topic_places_open(struct cli *cli, const char *topic, const char *broker,
                                struct topic_places *places);
void topic_places_close(struct topic_places *places);
/* Ask those that are unknown, without reporting: one that fails stays unknown. */
void topic_places_survey(struct cli *cli, struct topic_places *places);
/* NULL if there is no such broker group. */
struct topic_place *topic_places_find(const struct topic_places *places, const char *broker);

/* After a survey: the place whose configuration a further broker group gets, NULL if the topic is
 * new. Fails if the route or the record has the topic only on broker groups that did not respond,
 * or as tell_maybe_there() does if `creates` is set and nobody can tell. */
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
/* Empty if it is not set. */
struct slice topic_attribute(const struct topic_config *config, const char *name);

/* Write all of `config` but its attributes, and make those `changes` (NULL: none) to them. */
enum cli_exit topic_write(struct cli *cli, const struct broker_data *broker,
                          const struct topic_config *config, const char *changes);
/* The same, with the request field `flag` set (NULL: none). */
enum cli_exit topic_write_flagged(struct cli *cli, const struct broker_data *broker,
                                  const struct topic_config *config, const char *changes,
                                  const char *flag);

/* Warns of what a further broker group means for the topic, if that is idempotent. */
void topic_tell_homes_stay(struct cli *cli, const char *topic, const struct topic_config *config);

/* Put the topic on a further broker group, with the attributes of `config` and then `changes`.
 * Its consumer groups' settings and request modes come along from the other places. */
enum cli_exit topic_copy(struct cli *cli, const struct topic_places *places,
                         const struct broker_data *target, const struct topic_config *config,
                         const char *changes);

/* Delete the topic in one broker group and take that group out of its route. */
enum cli_exit topic_delete_at(struct cli *cli, const struct topic_place *place);

/* Reports a name that no topic can have. */
enum cli_exit topic_name_check(struct cli *cli, const char *topic);

#endif
