/* Copies the source's topics, consumer groups, consume modes, order configuration and users, round
 * after round. It changes only users that it has created, which the notes list ("users").
 * During a cut-over, each round also reads the users back. Engine thread. */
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
    bool swept;                  /* In this round. */
    struct data_version version; /* Of the source's topics. */
    struct call tables[TABLE_COUNT];
    struct items items;
    size_t rejected_topics;    /* In the last complete round. */
    struct buf rejected_names; /* Theirs, each with a NUL. */
    /* Of the source's claims, as last read: whether the notes' "claim" is among them, and the
     * lowest other one, or an empty name. */
    bool claimed;
    struct name rival;
    size_t warning_count;
    char warning[PROBLEM_TEXT_SIZE];
    char obstacle[PROBLEM_TEXT_SIZE]; /* What clients would miss after a switch; empty: nothing. */
};

/* The metadata must not move. */
void metadata_init(struct metadata *metadata, const struct context *context);
void metadata_close(struct metadata *metadata);
/* A raftmq source's tables count only after a round of `life` (source_life.h). */
void metadata_step(struct metadata *metadata, struct context *context, struct source_broker *source,
                   struct copier *copier, struct rounds *life);

#endif
