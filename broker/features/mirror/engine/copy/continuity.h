/* Detects that the source's queue offsets no longer refer to the messages that were copied, because
 * the source has recreated a topic or lost messages. Names and offsets do not show that, so this
 * compares each queue's oldest and newest message with the source's, before the copy resumes and
 * whenever the source may have changed. The engine's notes in the log keep the alarm ("diverged")
 * until a later round finds no such queue. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_CONTINUITY_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_CONTINUITY_H

#include "broker/features/mirror/engine/copy/copier.h"
#include "broker/features/mirror/engine/links/comparison.h"

enum { CONTINUITY_WINDOW = 16 };

struct sample {
    enum { SAMPLE_IDLE, SAMPLE_NEWEST, SAMPLE_OLDEST } state;
    struct queue_entry entry;
    struct comparison comparison;
};

/* A zeroed struct is valid. It must not move in memory. */
struct continuity {
    struct rounds rounds;
    bool running;
    uint64_t breaks;
    uint64_t changes; /* The value of copier.changes when the round began. */
    struct queue_list due;
    /* Limits the pulls of the comparisons. It is not throttled, because copying waits for these few
     * messages. */
    struct flow flow;
    struct sample samples[CONTINUITY_WINDOW];
};

void continuity_close(struct continuity *continuity);
/* Advances the comparisons. Call it only after the copier has learned the source's topics. */
void continuity_step(struct continuity *continuity, struct context *context, struct copier *copier);

#endif
