/* The parts that keep a group equal to its source. Engine thread. */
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
    uint64_t life_ticket; /* For the offsets. */
    struct dropped dropped;
    /* For reads other than the copier's: verification, and the scans of system topics. */
    struct flow scans;
    int64_t credit; /* Bytes that the throttle allows now; negative after a burst. */
    uint64_t credit_ms;
    uint64_t charged;
};

/* `description` is the "source" of MIRROR_SOURCE. The copy must not move. */
void copy_init(struct copy *copy, struct context *context, const json_t *description);
void copy_close(struct copy *copy, struct context *context);
/* Ends the copying of messages and metadata for good, at the switch. */
void copy_halt(struct copy *copy, struct context *context);

/* `rate`: bytes a second; 0: no limit. */
void copy_step(struct copy *copy, struct context *context, int64_t rate);

#endif
