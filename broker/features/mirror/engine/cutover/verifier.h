/* Reads each copied queue back, and compares it with a second reading of the source. A round reads
 * only the messages that are new since the last round, so the round that runs while the source is
 * fenced is short. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_VERIFIER_H
#define BROKER_FEATURES_MIRROR_ENGINE_CUTOVER_VERIFIER_H

#include "broker/features/mirror/engine/copy/copy.h"

enum { VERIFY_WINDOW = 16 };

enum check_state {
    CHECK_IDLE,
    CHECK_MISSING, /* Reading from the source the last message that the local queue has lost. */
    CHECK_PLACING, /* Finding the offset at which the comparison begins. */
    CHECK_COMPARING,
};

struct check {
    enum check_state state;
    struct queue_entry entry;
    /* The store time of the last message that the local queue has lost; -1 if the source lacks it
     * too. */
    int64_t missing_ms;
    struct call call;
    struct scan scan;
    struct comparison comparison;
};

/* A zeroed struct is valid. */
struct verifier {
    /* Set by the caller: an earlier leader has verified the messages stored before this time. */
    int64_t resume_ms;
    uint64_t messages;
    enum { VERIFIER_IDLE, VERIFIER_LISTING, VERIFIER_CHECKING } state;
    struct call call;
    struct buf after;
    struct queue_list due;
    struct flow own_flow;
    bool overtaken; /* Local retention deleted messages that this round was about to compare. */
    struct check checks[VERIFY_WINDOW];
};

void verifier_close(struct verifier *verifier);
/* Advances one round of verification. With `still`, the source is fenced, and each queue must also
 * end where the source's did at the last poll. */
enum task verifier_step(struct verifier *verifier, struct context *context, struct copy *copy,
                        bool still);

#endif
