/* Detects that a raftmq source whose queues are polled has started again with empty disks, or has
 * gone back to an older state. Whatever such a source lacks was lost, not deleted, so copying must
 * stop.
 *
 * The engine's notes in the log keep what was last seen ("life": "lineage", "term", "index" and
 * "end"), and the permanent alarm ("lost"). A source of release 0.3 has no lineage id, and its new
 * log can outgrow the old one. So the notes also keep the id of its cluster record ("record"),
 * which empty disks and a restore change. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_SOURCE_LIFE_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_SOURCE_LIFE_H

#include "broker/features/mirror/engine/links/context.h"

/* A zeroed struct is valid. A round completes only if it finds that the source has kept its
 * data. */
struct source_life {
    struct rounds rounds;
    bool asking;
    struct call call;
    struct call topology;
    int64_t level; /* The source's feature level; 0 before the first round. */
    int64_t index; /* The highest applied index that the source has reported. */
    int64_t end;   /* The log position at which that entry ends; 0 if the source did not say. */
    uint64_t noted_ms;
};

void source_life_close(struct source_life *life);
void source_life_step(struct source_life *life, struct context *context);

/* Returns the alarm text if the source has lost data, and otherwise an empty slice. Borrows from
 * context->notes. */
struct slice source_loss(const struct context *context);
/* True if the source has no lineage id. It could then return to an older state of its cluster, such
 * as old disk images, unnoticed. */
bool source_lacks_lineage(const struct context *context);

#endif
