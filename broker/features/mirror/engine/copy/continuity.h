/* Notices that the source's offsets no longer mean the messages that were copied: it has made a
 * topic anew, or lost messages. A name and an offset do not show that, so this compares a queue's
 * oldest and newest messages with the source's, before the copy resumes and whenever the source may
 * have changed. The notes keep the alarm ("diverged") until a later round finds no such queue.
 * Engine thread. */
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

/* Zeroed, it is valid. It must not move. */
struct continuity {
    struct rounds rounds;
    bool running;
    uint64_t breaks;
    uint64_t changes; /* The copier's, when the round began. */
    struct queue_list due;
    struct flow flow; /* Not throttled: the copy waits for these few messages. */
    struct sample samples[CONTINUITY_WINDOW];
};

void continuity_close(struct continuity *continuity);
/* Only once the copier knows the source's topics. */
void continuity_step(struct continuity *continuity, struct context *context, struct copier *copier);

#endif
