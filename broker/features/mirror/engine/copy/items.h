/* The metadata that the mirror has written, as requests by name, so that a round writes only what
 * has changed. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_ITEMS_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_ITEMS_H

#include "broker/features/mirror/engine/copy/copier.h"

#define ORDER_NAMESPACE "ORDER_TOPIC_CONFIG"

enum { ITEM_WINDOW = 32, ITEMS_MAX = 4 * TOPICS_MAX };

/* In the order of writing. */
enum item_kind { ITEM_TOPIC, ITEM_GROUP, ITEM_MODE, ITEM_ORDER, ITEM_USER };

struct item {
    struct map_node node; /* By kind, target and name. */
    struct list pending;
    enum item_kind kind;
    size_t target; /* ITEM_ORDER: which of the own nameservers. */
    struct slice name;
    int32_t queue_count; /* ITEM_TOPIC */
    uint64_t round;      /* The last that listed it, */
    uint64_t breaks;     /* and side.breaks before that. */
    uint64_t written;    /* Hash of the request; 0: none has succeeded. */
    bool removing;
    struct buf frame; /* The request, while it is pending. */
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
    /* Of this round. */
    size_t rejected_topics;
    struct buf rejected_names; /* Theirs, each with a NUL. */
    size_t warning_count;
    char obstacle[PROBLEM_TEXT_SIZE]; /* The first that forbids a switch; empty: none. */
    char unequal[PROBLEM_TEXT_SIZE];  /* One that the round's own writes may remove. */
    char rejection[PROBLEM_TEXT_SIZE];
    char warning[PROBLEM_TEXT_SIZE];
};

/* The items must not move. */
void items_init(struct items *items, const struct context *context);
void items_close(struct items *items);

/* `breaks`: those of the source's side before its tables were read. */
void items_begin_round(struct items *items, uint64_t breaks);
/* The source has this item, and `request` writes it. NULL beyond ITEMS_MAX. */
struct item *items_want(struct items *items, enum item_kind kind, size_t target, struct slice name,
                        const struct draft *request);
/* Whether a round has listed it, and it has not been removed or forgotten since. */
bool items_know(const struct items *items, enum item_kind kind, struct slice name);
/* After all items of a kind were listed: deletes the others. Only what went while the connection to
 * the source lasted is deleted here, so that a source that lost its disk cannot empty its mirror.
 */
void items_remove_unlisted(struct items *items, struct context *context, struct copier *copier,
                           enum item_kind kind);
/* The next round writes all topics again. */
void items_forget_topics(struct items *items);
/* The next items_want() writes it again. */
void items_forget(struct items *items, enum item_kind kind, struct slice name);
/* Something is not copied, but no message depends on it. */
void items_warn(struct items *items, const char *format, ...) PRINTF_LIKE(2, 3);
/* The same, but clients would miss it, so a cut-over refuses. */
void items_block(struct items *items, const char *format, ...) PRINTF_LIKE(2, 3);

/* True when nothing is pending. It tells the copier of each topic that is written. */
bool items_write(struct items *items, struct context *context, struct copier *copier);

#endif
