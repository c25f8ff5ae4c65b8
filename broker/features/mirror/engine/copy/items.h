/* Remembers the source's metadata items (topics, consumer groups, users and so on) that the mirror
 * has written locally, so that each round writes only what has changed. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_ITEMS_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_ITEMS_H

#include "broker/features/mirror/engine/copy/copier.h"

#define ORDER_NAMESPACE "ORDER_TOPIC_CONFIG"

enum { ITEM_WINDOW = 32, ITEMS_MAX = 4 * TOPICS_MAX };

/* The kinds of metadata, in the order in which they are written. */
enum item_kind { ITEM_TOPIC, ITEM_GROUP, ITEM_MODE, ITEM_ORDER, ITEM_USER };

struct item {
    struct map_node node; /* Keyed by kind, target and name. */
    struct list pending;
    enum item_kind kind;
    size_t target; /* For ITEM_ORDER: the index of the local nameserver that gets the item. */
    struct slice name;
    int32_t queue_count; /* For ITEM_TOPIC: the number of queues to copy. */
    uint64_t round;      /* The last round in which the source listed the item. */
    /* The count of lost connections to the source (side.breaks) before that listing. */
    uint64_t breaks;
    uint64_t written; /* A hash of the last request that wrote the item; 0 if none has succeeded. */
    bool removing;
    /* The encoded request that writes or deletes the item, while it is pending. */
    struct buf frame;
    uint8_t key[];
};

struct item_write {
    struct item *item;
    struct call call;
};

struct items {
    struct map all;
    struct list pending;
    uint64_t round;
    uint64_t breaks;
    struct item_write writes[ITEM_WINDOW];
    struct side nameserver_side;
    struct peer nameservers[NAMESERVERS_MAX];
    /* The remaining members hold the results of the current round. */
    size_t rejected_topics;
    struct buf rejected_names; /* The names of the rejected topics, each ending in a NUL. */
    size_t warning_count;
    /* The first problem that forbids a cut-over; empty if there is none. */
    char obstacle[PROBLEM_TEXT_SIZE];
    /* A difference that forbids a cut-over, but that this round's writes may remove. */
    char unequal[PROBLEM_TEXT_SIZE];
    char rejection[PROBLEM_TEXT_SIZE];
    char warning[PROBLEM_TEXT_SIZE];
};

/* The struct must not move in memory afterwards. */
void items_init(struct items *items, const struct context *context);
void items_close(struct items *items);

/* `breaks` is the count of lost connections to the source (side.breaks) before its tables were
 * read. */
void items_begin_round(struct items *items, uint64_t breaks);
/* Records that the source has this item, and queues `request` to write it if it has changed.
 * Returns NULL beyond ITEMS_MAX. */
struct item *items_want(struct items *items, enum item_kind kind, size_t target, struct slice name,
                        const struct draft *request);
/* Whether the source has listed the item in some round, and the item has not been dropped since. */
bool items_know(const struct items *items, enum item_kind kind, struct slice name);
/* Deletes the local items of a kind that the source did not list in this round. An item is deleted
 * only if the connection to the source has lasted since it was last listed, so that a source that
 * lost its disk cannot empty its mirror. */
void items_remove_unlisted(struct items *items, struct context *context, struct copier *copier,
                           enum item_kind kind);
/* Makes the next round write all topics again. */
void items_forget_topics(struct items *items);
/* Makes the next items_want() write the item even if it has not changed. */
void items_forget(struct items *items, enum item_kind kind, struct slice name);
/* Warns the operator about metadata that is not copied, but on which no message depends. */
void items_warn(struct items *items, const char *format, ...) PRINTF_LIKE(2, 3);
/* Warns about metadata that is not copied and that clients would miss, which makes a cut-over
 * fail. */
void items_block(struct items *items, const char *format, ...) PRINTF_LIKE(2, 3);

/* Sends the pending requests, and tells the copier of each topic that is written. Returns true when
 * none is pending. */
bool items_write(struct items *items, struct context *context, struct copier *copier);

#endif
