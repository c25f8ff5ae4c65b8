/* Looks for a consumer offset that this group has and the source no longer does, so that its
 * consumer group would skip messages after a switch. A source that lost its offsets looks like one
 * that deleted them, so the operator decides. A promotion cannot ask the source any more; so this
 * runs all the time, and the notes keep the finding ("dropped"). Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_DROPPED_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_DROPPED_H

#include "broker/features/mirror/engine/copy/metadata.h"
#include "broker/features/mirror/engine/copy/offsets.h"

/* The copy may be just about to repeat a deletion, so a new finding is looked at twice. A source
 * that began anew may have offsets in the same places, so a finding changes only if it has not. */
enum dropped_state {
    DROPPED_IDLE,
    DROPPED_LOOKING,
    DROPPED_AWAITING_METADATA,
    DROPPED_AWAITING_OFFSETS,
    DROPPED_LOOKING_AGAIN,
    DROPPED_AWAITING_LIFE,
};

/* Zeroed, it is valid. It must not move. */
struct dropped {
    struct rounds rounds;
    enum dropped_state state;
    enum dropped_state looked; /* The state before DROPPED_AWAITING_LIFE. */
    uint64_t ticket;
    struct call page;
    struct buf after;
    size_t judged;      /* Bytes of the page. */
    struct call needed; /* These two ask the source about a lite queue. */
    struct call first;
    struct buf text; /* Of this look's findings. */
    json_t *groups;  /* Those that it names, as keys; or NULL. */
};

void dropped_close(struct dropped *dropped);
/* Only after a round of the offsets. `life` has the rounds of source_life.h. */
void dropped_step(struct dropped *dropped, struct context *context, struct metadata *metadata,
                  struct offsets *offsets, const struct copier *copier, struct rounds *life);

/* The finding and its remedy; empty if there is none. Borrows from the notes. */
struct slice dropped_offset(const struct context *context);

#endif
