/* Finds Apache's pending transactions. Each check-back appends a copy of the half message, and a
 * marker in the op topic names only one copy. So a transaction is pending only if none of its
 * copies is marked, and the newest is one that the checker has not passed.
 *
 * Each message that a producer sent is a transaction, whatever it shares with others. If the fence
 * overtakes a marker, the group drops the carried half message whose commit it has imported, and a
 * check-back repeats a rollback. Engine thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_PENDING_HALVES_H
#define BROKER_FEATURES_MIRROR_ENGINE_PENDING_HALVES_H

#include "broker/features/mirror/engine/pending/twins.h"

/* Zeroed, it is valid. */
struct halves {
    int64_t checked;       /* Set by the owner: the checker's offset, read before `end`, */
    int64_t end;           /* the end of the half topic. */
    int64_t surveyed_from; /* `checked` at the survey. */
    bool has_copies;       /* The survey met a copy, so earlier ones must be looked for. */
    struct map families;
    size_t count; /* Of transactions. */
    struct twins twins;
    int64_t marks_from;
    struct buf marks; /* One bit for each half offset. */
};

void halves_close(struct halves *halves);

/* Once, before all else: the half messages from `checked` on. */
void halves_survey(struct halves *halves, struct outlet *outlet, const struct message *half);
/* In each round: the op topic, then the half topic, then the sweep. */
void halves_mark(struct halves *halves, const struct message *op);
void halves_visit(struct halves *halves, struct outlet *outlet, const struct message *half);
void halves_sweep(struct halves *halves, struct outlet *outlet);

/* A message of TRANS_CHECK_MAX_TIME_TOPIC. */
void halves_visit_expired(struct halves *halves, struct outlet *outlet, const struct message *half);

#endif
