/* Copies half messages of which several may be the same message (decision 0083); those are
 * called twins. Apache holds a transaction for each twin, but the local group holds one for all,
 * and withdrawing any twin ends it. So the remaining twins are then copied again. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_TWINS_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_TWINS_H

#include "broker/features/mirror/engine/pending/waiting.h"

/* A zeroed struct is valid. */
struct twins {
    struct map sets;
    /* The sets that must be copied again. Initialized only while `sets` is not empty. */
    struct list changed;
    size_t count;
    size_t kept_size; /* The total bytes of the messages kept for copying again. */
};

struct twin;

void twins_close(struct twins *twins);

/* Copies a message of Apache's half topic to the local group or, with MIRROR_EXPIRED in `flags`,
 * one that Apache has expired. The result is valid until twins_withdraw(). Returns NULL if the
 * message cannot be copied. */
struct twin *twins_carry(struct twins *twins, struct outlet *outlet, const struct message *half,
                         uint8_t flags);
void twins_withdraw(struct twins *twins, struct outlet *outlet, struct twin *twin);
/* Call it at the end of each round. It copies again each set of equal half messages that has gained
 * or lost a member. */
void twins_settle(struct twins *twins, struct outlet *outlet);

#endif
