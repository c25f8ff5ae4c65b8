/* Copies the source's consumer offsets, round after round, and sends only those that changed.
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_OFFSETS_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_OFFSETS_H

#include "broker/features/mirror/engine/copy/census.h"
#include "broker/features/mirror/engine/copy/copier.h"
#include "broker/features/mirror/engine/links/carrier.h"

enum { RAISE_WINDOW = 32 };

enum offsets_mode {
    OFFSETS_FOLLOW,
    /* As FOLLOW, but a raftmq source states where pop groups stand, not their lowest unacknowledged
     * message: POP records go with them. */
    OFFSETS_EXACT,
    /* After the switch: clients with an old route still commit at the source. Only a change there
     * counts, and it can only raise an offset. */
    OFFSETS_RAISE,
};

/* Zeroed, it is valid. */
struct offsets {
    struct rounds rounds;
    enum offsets_mode mode; /* The owner may change it; a round keeps that of its beginning. */
    enum offsets_mode round_mode;
    bool held; /* By the owner: no round begins. */
    /* The next step would act on what was just read. The owner may check the source first, and
     * clears this. */
    bool unconfirmed;
    enum { OFFSETS_IDLE, OFFSETS_READING, OFFSETS_WRITING } state;
    struct call call;
    struct buf after;
    struct map known;
    struct census places; /* Of a raftmq source's offsets. */
    struct carrier carrier;
    struct call raises[RAISE_WINDOW];
    size_t raised_size;
    uint64_t rejected; /* In the last round. */
    struct body table; /* Apache's last table, with the system's offsets. */
};

void offsets_release(struct offsets *offsets);
void offsets_step(struct offsets *offsets, struct context *context, const struct copier *copier);

/* The next round sends all offsets again. */
void offsets_resend(struct offsets *offsets);
/* Visits the source's offsets as the last round sent them, except those in lite queues. */
void offsets_each(const struct offsets *offsets,
                  void (*visit)(void *argument, const struct mirror_record *record),
                  void *argument);
/* Whether the last round found no offset at the source in the place of `own`. It means nothing
 * while `places` is full. */
bool offsets_source_lacks(const struct offsets *offsets, const struct mirror_record *own);

/* From Apache's table of the last round: the "offsetTable" object, or NULL; and one offset, or -1.
 */
json_t *offsets_table(const struct offsets *offsets);
int64_t offsets_find(const struct offsets *offsets, struct slice topic, struct slice group,
                     int32_t queue_id);

#endif
