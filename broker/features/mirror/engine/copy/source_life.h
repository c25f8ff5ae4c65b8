/* Notices that a raftmq source, whose queues are polled, has begun anew or gone back. What it then
 * lacks has not ended there, so the copy must stand still.
 *
 * The notes have what was last seen ("life": "lineage", "term" and "index"), and the alarm
 * ("lost"), which stays. A source of release 0.3 has no lineage, and its new log outgrows the old
 * one. So they also have the id of its cluster record ("record"), which empty disks and a restore
 * change. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_SOURCE_LIFE_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_SOURCE_LIFE_H

#include "broker/features/mirror/engine/links/context.h"

/* Zeroed, it is valid. A round ends only if it has found the same source. */
struct source_life {
    struct rounds rounds;
    bool asking;
    struct call call;
    struct call topology;
    int64_t level; /* Its feature level; 0 before the first round. */
    int64_t index; /* The highest that was seen. */
    uint64_t noted_ms;
};

void source_life_close(struct source_life *life);
void source_life_step(struct source_life *life, struct context *context);

/* The alarm; empty if there is none. Borrows from the notes. */
struct slice source_loss(const struct context *context);
/* Whether it could have gone back unseen within its cluster, as to old disk images. */
bool source_lacks_lineage(const struct context *context);

#endif
