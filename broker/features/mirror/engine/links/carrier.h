/* Sends records (MIRROR_CARRY) to the own group, in their order, until they are applied.
 * Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_CARRIER_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_CARRIER_H

#include "broker/features/mirror/engine/links/context.h"

/* Zeroed, it is empty and valid. */
struct carrier {
    struct buf queued;
    size_t sent_size; /* The part of `queued` that `call` carries. */
    struct call call;
    uint64_t rejected;
    enum status rejection; /* Of the first of those. */
};

void carrier_close(struct carrier *carrier);
/* Copies. */
void carrier_add(struct carrier *carrier, const struct mirror_record *record);
void carrier_withdraw(struct carrier *carrier, uint64_t key);
/* Whoever reads more records should wait while this is true. */
bool carrier_is_full(const struct carrier *carrier);
/* True if all records have been applied or rejected. */
bool carrier_flush(struct carrier *carrier, struct context *context, enum copy_part part);

#endif
