/* What one broker, Apache's or raftmq's, says of itself. No request here changes the broker.
 *
 * Nothing is printed: what cannot be read is noted in `troubles`, and its member stays empty. All
 * members are JSON objects that the survey owns. */
#ifndef ADMIN_MIGRATE_SURVEY_H
#define ADMIN_MIGRATE_SURVEY_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

struct survey {
    struct cli cli; /* A silent copy, which borrows the client. */
    const struct broker_data *broker;
    char name[NAME_MAX_SIZE + 1];
    bool raftmq;
    json_t *runtime;       /* Request 28: texts by key. */
    json_t *config;        /* Request 26 likewise. It may hold secrets. */
    json_t *topics;        /* TopicConfig by name, without the broker's own topics. */
    json_t *static_topics; /* Names as keys. */
    json_t *groups;        /* SubscriptionGroupConfig by name, without the broker's own groups. */
    json_t *claims;        /* Likewise, those by which cut-overs have claimed the broker. */
    json_t *forbidden;     /* By group: topics that it may not read. */
    json_t *modes;         /* By topic, then by group. */
    json_t *offsets;       /* By "topic@group", then by queue number. */
    json_t *users;         /* UserInfo with `policies` by name. It may hold passwords. */
    json_t *queues;        /* By topic: an array with [first, next] for each queue. */
    bool may_pull;         /* A pull as GROUP_TOOLS will not create that group. */
    json_t *troubles;      /* By what was asked for: {denied, unreachable, reason}. */
};

/* Ask for the runtime information, which tells the kind. Borrows both until survey_close(). */
void survey_open(struct survey *survey, const struct cli *cli, const struct broker_data *broker);
void survey_close(struct survey *survey);

enum survey_part {
    SURVEY_CONFIG = 1,
    SURVEY_METADATA = 2, /* Topics, groups and modes. */
    SURVEY_USERS = 4,    /* Needs the configuration. */
    SURVEY_OFFSETS = 8,
    SURVEY_QUEUES = 16, /* Needs the metadata; one request for each topic. */
    SURVEY_ALL = 31,
};

/* Read these parts anew (survey_tables.c). */
void survey_read(struct survey *survey, unsigned parts);

/* Send a request to the master or leader. False: no response, which is noted under `what`. */
WARN_UNUSED bool survey_call(struct survey *survey, const char *what, const struct command *request,
                             struct cli_reply *reply);
/* Note under `what` that the reply is not what was needed. Returns false. */
bool survey_note(struct survey *survey, const char *what, const struct cli_reply *reply);
/* survey_call() for which only success will do. */
WARN_UNUSED bool survey_ask(struct survey *survey, const char *what, const struct command *request,
                            struct cli_reply *reply);
/* The body of the response to a request without fields, as a new object; NULL after a trouble. */
json_t *survey_ask_json(struct survey *survey, const char *what, int32_t code);

/* Pull as GROUP_TOOLS without committing; needs may_pull. The result is as of survey_call(). */
WARN_UNUSED bool survey_pull(struct survey *survey, const char *what, const char *topic,
                             int64_t queue_id, int64_t offset, struct cli_reply *reply);

/* False once the runtime information has gone without a response. */
bool survey_responds(const struct survey *survey);
/* Report the first trouble, if there is one. */
enum cli_exit survey_check(struct cli *cli, const struct survey *survey);

/* A new object with the lines "key=value" of a response to request 26. */
json_t *survey_parse_config(struct slice text);
/* Of a member that is text. */
int64_t text_number(const json_t *object, const char *key, int64_t otherwise);
bool text_is_true(const json_t *object, const char *key);

/* The ends of an element of `queues`. */
static inline int64_t queue_first(const json_t *queue)
{
    return json_integer_value(json_array_get(queue, 0));
}

static inline int64_t queue_next(const json_t *queue)
{
    return json_integer_value(json_array_get(queue, 1));
}

/* The retained messages of a topic. */
int64_t survey_messages(const struct survey *survey, const char *topic);
/* Those of them that a group with these offsets has yet to consume. `pair` may be NULL. */
int64_t survey_lag(const struct survey *survey, const char *topic, const json_t *pair);
/* An offset within a member of `offsets`, which may be NULL; -1 if there is none. */
int64_t offset_of(const json_t *pair, size_t queue_id);
/* Is it a consumer group of the broker or its tools, and no application's? */
bool group_is_internal(struct slice group);
/* Split a key of `offsets`. False if it is not one of an application's topic and group. */
bool survey_split_pair(const struct survey *survey, const char *key, struct name *topic,
                       struct name *group);

/* Copy the address with id 0. False if there is none. */
bool master_address(const struct broker_data *broker, struct name *address);

#endif
