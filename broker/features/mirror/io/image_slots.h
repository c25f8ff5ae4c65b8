/* The images of a store that standbys are reading. One thread at a time. */
#ifndef BROKER_FEATURES_MIRROR_IO_IMAGE_SLOTS_H
#define BROKER_FEATURES_MIRROR_IO_IMAGE_SLOTS_H

#include "broker/host/storage/store_image.h"

struct image_slot {
    void *image; /* NULL: the slot is free. */
    struct image_source source;
    uint64_t id;
    uint64_t offset;  /* Of the next piece. */
    uint64_t used_ms; /* Monotonic. */
};

/* Valid when zeroed. */
struct image_slots {
    struct image_slot at[MEMBERS_MAX];
};

/* Freezes the store under `id`, which is not 0. Does not block.
 * Errors: STATUS_OVERLOADED  all slots are in use; STATUS_CORRUPT. */
WARN_UNUSED enum status image_slots_open(struct image_slots *slots, struct kv *kv, uint64_t id,
                                         uint64_t now_ms);
/* Appends the next piece. Blocks. Errors: STATUS_STALE  there is no such image, or it stands at
 * another offset; STATUS_IO, STATUS_CORRUPT. */
WARN_UNUSED enum status image_slots_read(struct image_slots *slots, uint64_t id, uint64_t offset,
                                         size_t size, uint64_t now_ms, struct buf *out, bool *ends);
/* Closes those that have ended or were last used before that time. Call it with UINT64_MAX before
 * the store closes. */
void image_slots_expire(struct image_slots *slots, uint64_t before_ms);

#endif
