/* Looks for a consumer offset that this group has and the source no longer does, so that its
 * consumer group would skip messages after a switch. A source that lost its offsets looks like one
 * that deleted them, so the operator decides. The search runs all the time, because a promotion
 * cannot ask the source, and the engine's notes in the log keep the finding ("dropped"). Engine
 * thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_DROPPED_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_DROPPED_H

#include "broker/features/mirror/engine/copy/metadata.h"
#include "broker/features/mirror/engine/copy/offsets.h"

/* The steps of one search. A new finding is checked again after another round of copying, which may
 * be about to repeat the deletion. An existing finding changes only after the source's identity is
 * confirmed, since a rebuilt source may have offsets for the same queues. */
enum dropped_state {
    DROPPED_IDLE,
    DROPPED_LOOKING,
    DROPPED_AWAITING_METADATA,
    DROPPED_AWAITING_OFFSETS,
    DROPPED_LOOKING_AGAIN,
    DROPPED_AWAITING_LIFE,
};

/* A zeroed struct is valid. It must not move in memory. */
struct dropped {
    struct rounds rounds;
    enum dropped_state state;
    enum dropped_state looked; /* The state before DROPPED_AWAITING_LIFE. */
    uint64_t ticket;
    struct call page;
    struct buf after;
    size_t judged;      /* How many bytes of the response in `page` have been checked. */
    struct call needed; /* `needed` and `first` ask the source for offsets in a lite queue. */
    struct call first;
    struct buf text; /* The operator's text about what the running search has found. */
    json_t *groups;  /* An object whose keys are the consumer groups that `text` names; or NULL. */
};

void dropped_close(struct dropped *dropped);
/* Advances the search. Call it only after the offsets have been copied once. `life` is the `rounds`
 * of struct source_life. */
void dropped_step(struct dropped *dropped, struct context *context, struct metadata *metadata,
                  struct offsets *offsets, const struct copier *copier, struct rounds *life);

/* Returns the operator's text about offsets that the source has dropped, with the remedy; empty if
 * there are none. Borrows from context->notes. */
struct slice dropped_offset(const struct context *context);

#endif
