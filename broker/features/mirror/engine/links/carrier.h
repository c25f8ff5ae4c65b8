/* Sends records of the source's offsets, half messages, delays and pops to the local group
 * (MIRROR_CARRY), in order, and retries until they are applied. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_LINKS_CARRIER_H
#define BROKER_FEATURES_MIRROR_ENGINE_LINKS_CARRIER_H

#include "broker/features/mirror/engine/links/context.h"

/* A zeroed struct is valid and empty. */
struct carrier {
    struct buf queued;
    size_t sent_size; /* How many bytes of `queued` the request in `call` contains. */
    struct call call;
    uint64_t rejected;
    enum status rejection; /* The status of the first rejected record. */
};

void carrier_close(struct carrier *carrier);
/* Queues a copy of the record. */
void carrier_add(struct carrier *carrier, const struct mirror_record *record);
void carrier_withdraw(struct carrier *carrier, uint64_t key);
/* True if so many records are queued that the caller should wait before it reads more. */
bool carrier_is_full(const struct carrier *carrier);
/* Sends the queued records. Returns true once all have been applied or rejected. */
bool carrier_flush(struct carrier *carrier, struct context *context, enum copy_part part);

#endif
