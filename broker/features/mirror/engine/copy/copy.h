/* The components that keep a broker group equal to its source. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_COPY_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_COPY_H

#include "broker/features/mirror/engine/copy/continuity.h"
#include "broker/features/mirror/engine/copy/dropped.h"
#include "broker/features/mirror/engine/copy/metadata.h"
#include "broker/features/mirror/engine/copy/offsets.h"
#include "broker/features/mirror/engine/copy/source_life.h"

struct copy {
    struct source_broker source;
    struct source_life life;
    struct metadata metadata;
    struct copier copier;
    struct continuity continuity;
    struct offsets offsets;
    uint64_t life_ticket; /* The round of `life` that the offset copy waits for (rounds_await()). */
    struct dropped dropped;
    /* Limits the pulls other than the copier's: verification, and the scans of system topics. */
    struct flow scans;
    int64_t credit; /* Bytes that the throttle allows now; negative after a burst. */
    uint64_t credit_ms;
    uint64_t charged;
};

/* `description` is the "source" object in the response to MIRROR_SOURCE. The copy must not move in
 * memory afterwards. */
void copy_init(struct copy *copy, struct context *context, const json_t *description);
void copy_close(struct copy *copy, struct context *context);
/* Stops copying messages and metadata for good. Called when the group takes over from its
 * source. */
void copy_halt(struct copy *copy, struct context *context);

/* Advances all copying, at up to `rate` bytes a second; 0 means no limit. */
void copy_step(struct copy *copy, struct context *context, int64_t rate);

#endif
