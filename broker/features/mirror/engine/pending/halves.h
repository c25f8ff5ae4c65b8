/* Finds Apache's pending transactions. Each check-back appends a copy of the half message, and a
 * marker in TOPIC_HALF_OP resolves only one copy. So a transaction is pending only if none of its
 * copies is marked, and Apache's checker has not passed the newest copy.
 *
 * Each message that a producer sent is a transaction, even if it equals others. The fence may keep
 * a marker from being written. After a commit, the group then drops its copy of the half message
 * because it has imported the committed message; after a rollback, a check-back repeats it. Engine
 * thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_HALVES_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_HALVES_H

#include "broker/features/mirror/engine/pending/twins.h"

/* A zeroed struct is valid. */
struct halves {
    /* Set by the caller: the offset of Apache's transaction checker, read before `end`. */
    int64_t checked;
    int64_t end;           /* Set by the caller: the end offset of the half message topic. */
    int64_t surveyed_from; /* The value of `checked` when halves_survey() ran. */
    /* halves_survey() found a copy made by a check-back, so the topic must be read from its
     * start. */
    bool has_copies;
    struct map families;
    size_t count; /* The number of transactions in `families`. */
    struct twins twins;
    int64_t marks_from;
    /* One bit for each half offset from marks_from on, set if Apache has resolved it. */
    struct buf marks;
};

void halves_close(struct halves *halves);

/* Call it once, before the other functions, for each half message from halves->checked on. It finds
 * the transactions that have been checked back. */
void halves_survey(struct halves *halves, struct outlet *outlet, const struct message *half);
/* In each round, call halves_mark() for each new message of TOPIC_HALF_OP, then halves_visit() for
 * each new half message, then halves_sweep(). */
void halves_mark(struct halves *halves, const struct message *op);
void halves_visit(struct halves *halves, struct outlet *outlet, const struct message *half);
void halves_sweep(struct halves *halves, struct outlet *outlet);

/* Copies an expired transaction, which is a message of TRANS_CHECK_MAX_TIME_TOPIC. */
void halves_visit_expired(struct halves *halves, struct outlet *outlet, const struct message *half);

#endif
