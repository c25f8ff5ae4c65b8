/* Copies the source's consumer offsets in repeated rounds, sending only those that have changed.
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_OFFSETS_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_OFFSETS_H

#include "broker/features/mirror/engine/copy/census.h"
#include "broker/features/mirror/engine/copy/copier.h"
#include "broker/features/mirror/engine/links/carrier.h"

enum { RAISE_WINDOW = 32 };

enum offsets_mode {
    OFFSETS_FOLLOW,
    /* Like OFFSETS_FOLLOW, but for a consumer group that pops, a raftmq source gives its real
     * offset instead of its lowest unacknowledged message. The unacknowledged messages are then
     * copied as POP records. */
    OFFSETS_EXACT,
    /* For the time after the switch, when clients with an old route still commit offsets at the
     * source. Only offsets that change there are copied, and they can only raise the local ones. */
    OFFSETS_RAISE,
};

/* A zeroed struct is valid. */
struct offsets {
    struct rounds rounds;
    /* The caller may change the mode at any time; a running round keeps the mode that it began
     * with. */
    enum offsets_mode mode;
    enum offsets_mode round_mode;
    bool held; /* Set by the caller to keep new rounds from beginning. */
    /* Set when the next step would act on offsets that were just read. The caller may check the
     * source's identity first, and clears this flag. */
    bool unconfirmed;
    enum { OFFSETS_IDLE, OFFSETS_READING, OFFSETS_WRITING } state;
    struct call call;
    struct buf after;
    struct map known;
    /* The consumer groups and queues for which a raftmq source has offsets. */
    struct census places;
    struct carrier carrier;
    struct call raises[RAISE_WINDOW];
    size_t raised_size;
    uint64_t rejected; /* The number of offsets that the local group rejected in the last round. */
    /* The last offset table from an Apache source, including its system consumer groups. */
    struct body table;
};

void offsets_release(struct offsets *offsets);
void offsets_step(struct offsets *offsets, struct context *context, const struct copier *copier);

/* Makes the next round send all offsets again. */
void offsets_resend(struct offsets *offsets);
/* Visits the source's offsets as the last round sent them, except those in lite queues. */
void offsets_each(const struct offsets *offsets,
                  void (*visit)(void *argument, const struct mirror_record *record),
                  void *argument);
/* True if, in the last round, the source had no offset for the consumer group and queue of `own`.
 * The result is meaningless while offsets->places is full. */
bool offsets_source_lacks(const struct offsets *offsets, const struct mirror_record *own);

/* These read the last offset table from an Apache source. offsets_table() returns its "offsetTable"
 * object or NULL; offsets_find() returns one offset or -1. */
json_t *offsets_table(const struct offsets *offsets);
int64_t offsets_find(const struct offsets *offsets, struct slice topic, struct slice group,
                     int32_t queue_id);

#endif
