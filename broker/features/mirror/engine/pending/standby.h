/* Follows the half messages and delays of a raftmq source, round after round. One that has ended
 * there is withdrawn only after the copy of its topic has caught up, so a promotion may repeat it
 * but does not lose it. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_STANDBY_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_STANDBY_H

#include "broker/features/mirror/engine/copy/copy.h"

enum standby_step {
    STANDBY_IDLE,
    STANDBY_WAITING, /* What is new at the source. */
    STANDBY_LISTING, /* A page of what was carried, */
    STANDBY_PROBING, /* and which of it has ended. */
    STANDBY_POPPED,
    STANDBY_FLUSHING,
};

/* Zeroed, it is valid. */
struct standby {
    struct rounds rounds;
    bool with_pops; /* Set by the owner under the fence. */
    enum standby_step step;
    struct carrier carrier;
    struct call call;
    uint64_t ticket;
    uint64_t life_ticket;
    bool vouched; /* The response to `call` is of the source that was copied. */
    struct buf waiting_after;
    struct buf after;
    struct buf probes;
    bool last_page;
    int64_t until_ms; /* Of this round's probes; 0: all. */
    int64_t recalls;
    uint64_t breaks;
    bool probed_all;
    bool with_topics; /* A catch-up has left out a queue, so the probes name their topics. */
    bool kept; /* Something that has ended at the source was not withdrawn for that reason. */
    uint64_t rejected; /* In the last round. */
};

void standby_close(struct standby *standby);
void standby_step(struct standby *standby, struct context *context, struct copy *copy);

#endif
