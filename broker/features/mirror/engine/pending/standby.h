/* Copies the half messages and delays of a raftmq source, in repeated rounds. A message that has
 * ended there is removed locally only after the copy of its topic has caught up, so a promotion may
 * repeat it but does not lose it. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_STANDBY_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_STANDBY_H

#include "broker/features/mirror/engine/copy/copy.h"

enum standby_step {
    STANDBY_IDLE,
    STANDBY_WAITING, /* Reading the source's new half messages and delays. */
    STANDBY_LISTING, /* Listing a page of those that the local group holds. */
    STANDBY_PROBING, /* Asking the source which messages of that page have ended. */
    STANDBY_POPPED,
    STANDBY_FLUSHING,
};

/* A zeroed struct is valid. */
struct standby {
    struct rounds rounds;
    /* Set by the caller once the source is fenced, to copy unacknowledged pops too. */
    bool with_pops;
    enum standby_step step;
    struct carrier carrier;
    struct call call;
    uint64_t ticket;
    uint64_t life_ticket;
    bool vouched; /* The source's identity was confirmed after the response to `call` arrived. */
    struct buf waiting_after;
    struct buf after;
    struct buf probes;
    bool last_page;
    /* This round asks only about delays that are due by this time; 0 means all. */
    int64_t until_ms;
    int64_t recalls;
    uint64_t breaks;
    bool probed_all;
    /* A catch-up has skipped a queue, so the listing must include each message's topic. */
    bool with_topics;
    /* A message that has ended at the source was kept, because its queue is not fully copied. */
    bool kept;
    uint64_t rejected; /* The number of records that the local group rejected in the last round. */
};

void standby_close(struct standby *standby);
void standby_step(struct standby *standby, struct context *context, struct copy *copy);

#endif
