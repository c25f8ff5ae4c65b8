/* Reads each queue back, and compares it with a second reading of the source. A round reads only
 * what has come since the last, so the one under the fence is short. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_VERIFIER_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_VERIFIER_H

#include "broker/features/mirror/engine/copy/copy.h"

enum { VERIFY_WINDOW = 16 };

enum check_state {
    CHECK_IDLE,
    CHECK_MISSING, /* Reading at the source the last message that the own queue has lost. */
    CHECK_PLACING, /* Finding the offset to begin at. */
    CHECK_COMPARING,
};

struct check {
    enum check_state state;
    struct queue_entry entry;
    int64_t missing_ms; /* The store time of that message; -1: the source lacks it too. */
    struct call call;
    struct scan scan;
    struct comparison comparison;
};

/* Zeroed, it is valid. */
struct verifier {
    int64_t resume_ms; /* Set by the owner: an earlier leader verified what was stored before. */
    uint64_t messages;
    enum { VERIFIER_IDLE, VERIFIER_LISTING, VERIFIER_CHECKING } state;
    struct call call;
    struct buf after;
    struct queue_list due;
    struct flow own_flow;
    bool overtaken; /* By this group's retention, in this round. */
    struct check checks[VERIFY_WINDOW];
};

void verifier_close(struct verifier *verifier);
/* One round. With `still`, each queue must also end where the last sweep found the source's end. */
enum task verifier_step(struct verifier *verifier, struct context *context, struct copy *copy,
                        bool still);

#endif
