/* Notices that a raftmq source, whose queues are polled, has begun anew or gone back. What it then
 * lacks has not ended there, so the copy must stand still.
 *
 * The notes have what was last seen ("life": "lineage", "term" and "index"), and the alarm
 * ("lost"), which stays: a source of release 0.3 has no lineage, and its new log outgrows the old
 * one. Engine thread. */
#ifndef BROKER_MIRROR_COPY_SOURCE_LIFE_H
#define BROKER_MIRROR_COPY_SOURCE_LIFE_H

#include "broker/mirror/links/context.h"

/* Zeroed, it is valid. A round ends only if it has found the same source. */
struct source_life {
    struct rounds rounds;
    bool asking;
    struct call call;
    int64_t index; /* The highest that was seen. */
    uint64_t noted_ms;
};

void source_life_close(struct source_life *life);
void source_life_step(struct source_life *life, struct context *context);

/* The alarm; empty if there is none. Borrows from the notes. */
struct slice source_loss(const struct context *context);

#endif
