/* Finding messages. Each is a row as from message_json_for(), with its "broker". Functions that
 * return an enum cli_exit have reported any failure. */
#ifndef ADMIN_CLUSTER_LOOKUP_H
#define ADMIN_CLUSTER_LOOKUP_H

#include "admin/cluster/brokers.h"

#include <jansson.h>

/* As the options give them; NULL: any. */
struct match_options {
    const char *tags;
    const char *sql;
    const char *body;
    const char *from;
    const char *until;
};

/* The flags of a member `match`, except --time, whose meaning differs. */
#define MATCH_FLAGS(type)                                                                          \
    {'T',                                                                                          \
     "tag",                                                                                        \
     CLI_TEXT,                                                                                     \
     "TAGS",                                                                                       \
     "only messages with one of these tags: \"a || b\"",                                           \
     offsetof(type, match.tags),                                                                   \
     0,                                                                                            \
     0},                                                                                           \
        {'S',                                                                                      \
         "sql",                                                                                    \
         CLI_TEXT,                                                                                 \
         "CONDITION",                                                                              \
         "only messages that match this SQL92 condition",                                          \
         offsetof(type, match.sql),                                                                \
         0,                                                                                        \
         0},                                                                                       \
        {'B',                                                                                      \
         "body",                                                                                   \
         CLI_TEXT,                                                                                 \
         "TEXT",                                                                                   \
         "only messages whose body contains this text",                                            \
         offsetof(type, match.body),                                                               \
         0,                                                                                        \
         0},                                                                                       \
    {                                                                                              \
        'U', "until", CLI_TEXT, "TIME", "only messages stored until this time",                    \
            offsetof(type, match.until), 0, 0                                                      \
    }

/* Evaluated here, so it needs nothing of the broker. */
struct message_match {
    struct slice tags;
    struct sql_filter *sql;
    struct slice body;
    int64_t unreadable; /* Compressed bodies that could not be searched. */
    int64_t from_ms;
    int64_t until_ms;
};

/* Always end with match_close(). */
WARN_UNUSED enum cli_exit match_open(struct cli *cli, const struct match_options *options,
                                     struct message_match *match);
/* Says how many bodies could not be searched. */
void match_close(struct cli *cli, struct message_match *match);
/* Does it choose by more than time? */
bool match_filters(const struct message_match *match);
bool match_passes(struct message_match *match, const struct message *message);

/* A search by key goes from newer to older messages, and has passed this one. */
struct lookup_place {
    int64_t position; /* 0: none. */
    int64_t time_ms;  /* For brokers that cannot continue by position. */
};

#define LOOKUP_START ((struct lookup_place){0})

struct lookup_progress {
    struct lookup_place place; /* Where it begins, and then where it has stopped. */
    uint64_t deadline_ms;      /* As from search_deadline(). */
    bool more;                 /* It has stopped before the end. */
    bool gap;                  /* The broker cannot list some of the key's messages. */
};

struct lookup {
    const char *topic;
    const char *key;                  /* A word of KEYS or a message id. */
    bool unique;                      /* Only as a message id. */
    int64_t max;                      /* Matches per broker group. */
    struct message_match *match;      /* NULL: all. */
    struct lookup_progress *progress; /* In one broker group; may be NULL. */
};

/* Append the newest visible messages of one broker group that match. */
enum cli_exit lookup_broker(struct cli *cli, const struct broker_data *broker,
                            const struct lookup *lookup, json_t *rows);
/* The same, but the key may also be an offset id: in one broker group, or in all of the topic. */
enum cli_exit lookup_any_id(struct cli *cli, const struct broker_data *broker,
                            const struct lookup *lookup, json_t *rows);
enum cli_exit lookup_topic(struct cli *cli, const struct lookup *lookup, json_t *rows);

/* The message of a topic at the position of an offset id, even if it is not visible. NULL if there
 * is none, or it cannot be read; nothing is reported. */
json_t *lookup_offset_id(const struct cli *cli, const struct broker_data *broker, const char *topic,
                         const char *offset_id);

/* Is `key` one of the words of `keys`? */
bool keys_contain(struct slice keys, struct slice key);

#endif
