/* Carries half messages of which some may be the same message (docs/decisions/0083). Apache holds
 * each as a transaction of its own, but the group holds one for all, which a withdrawal of any
 * ends. So the others are then carried again. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_TWINS_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_TWINS_H

#include "broker/features/mirror/engine/pending/waiting.h"

/* Zeroed, it is valid. */
struct twins {
    struct map sets;
    struct list changed; /* Valid unless `sets` is empty. */
    size_t count;
    size_t kept_size; /* Bytes of messages. */
};

struct twin;

void twins_close(struct twins *twins);

/* Carries a message of Apache's half topic, or with MIRROR_EXPIRED in `flags` one that Apache has
 * given up. The result lives until it is withdrawn. NULL if it cannot be carried. */
struct twin *twins_carry(struct twins *twins, struct outlet *outlet, const struct message *half,
                         uint8_t flags);
void twins_withdraw(struct twins *twins, struct outlet *outlet, struct twin *twin);
/* Ends each round: carries again what the two functions above have left unsettled. */
void twins_settle(struct twins *twins, struct outlet *outlet);

#endif
