/* Copies the source's topics, consumer groups, consume modes, order configuration and users, in
 * repeated rounds. It changes only users that it has created, which the engine's notes in the log
 * list ("users"). During a cut-over, each round also reads the users back. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_METADATA_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_METADATA_H

#include "broker/features/mirror/engine/copy/items.h"
#include "broker/features/mirror/engine/links/source.h"
#include "common/remoting/body_topic.h"

enum table {
    TABLE_TOPICS,
    TABLE_GROUPS,
    TABLE_MODES,
    TABLE_ORDERS,
    TABLE_USERS,
    TABLE_POLICIES,
    TABLE_OWN_USERS,
    TABLE_SETTINGS,
    TABLE_COUNT,
};

struct metadata {
    struct rounds rounds;
    enum { METADATA_IDLE, METADATA_READING, METADATA_WRITING, METADATA_SWEEPING } state;
    uint64_t breaks;
    uint64_t ticket;
    bool swept; /* This round has already waited for the copier to poll the source's queues. */
    struct data_version version; /* The version of the source's topic table. */
    struct call tables[TABLE_COUNT];
    struct items items;
    /* The number of topics that the local group rejected in the last complete round. */
    size_t rejected_topics;
    struct buf rejected_names; /* The names of the rejected topics, each ending in a NUL. */
    /* A cut-over claims its source by creating a consumer group there. `claimed` says whether the
     * last listing had this mirror's claim. `rival` is the lowest name of another mirror's claim,
     * or empty. */
    bool claimed;
    struct name rival;
    size_t warning_count;
    char warning[PROBLEM_TEXT_SIZE];
    /* Describes missing metadata that forbids a cut-over; empty if there is none. */
    char obstacle[PROBLEM_TEXT_SIZE];
};

/* The struct must not move in memory afterwards. */
void metadata_init(struct metadata *metadata, const struct context *context);
void metadata_close(struct metadata *metadata);
/* Advances the metadata copy. Tables from a raftmq source are used only after a round of `life`
 * (source_life.h) has confirmed that the source has not lost its data. */
void metadata_step(struct metadata *metadata, struct context *context, struct source_broker *source,
                   struct copier *copier, struct rounds *life);

#endif
