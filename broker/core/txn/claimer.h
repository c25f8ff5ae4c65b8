/* The claimer asks the other broker groups before a transaction that a check-back or an operator
 * committed becomes visible, because they may hold the same half message (docs/decisions/0030).
 *
 * Open claims are replicated state and every step can be repeated, so a new leader starts over. The
 * claimer passes over them in windows, lowest position first, so that claims that must wait do not
 * hold up others. One round runs at a time, for the claims of one topic in the window. A round that
 * fails leaves its claims open. Leader only; loop thread only. */
#ifndef BROKER_CORE_TXN_CLAIMER_H
#define BROKER_CORE_TXN_CLAIMER_H

#include "broker/core/txn/commit_search.h"
#include "common/base/name.h"
#include "common/base/states.h"

/* A twin can commit before our half message is stored: the request may have waited in a frozen
 * node. So a search of the key index reaches back further by this much. */
enum { CLAIM_LOOK_BACK_MS = 3600 * 1000 };

struct broker;
struct json_writer;

enum claim_phase {
    CLAIMER_IDLE,
    CLAIMER_FINDING,   /* The groups that may hold twins. */
    CLAIMER_ASKING,    /* Those groups. */
    CLAIMER_SEARCHING, /* This group's own commits. */
    CLAIMER_RESOLVING, /* The verdicts are on their way into the log. */
    CLAIMER_PHASES,
};
extern const struct state_rule claim_phase_rules[CLAIMER_PHASES];

/* Owns no memory: a round frees itself when the last of its requests has ended. */
struct claimer {
    enum claim_phase phase;
    uint64_t window[CLAIM_BATCH_MAX]; /* Positions that await their round, rising. */
    uint32_t window_count;
    uint64_t window_end; /* The highest position of this pass so far. */
    bool left_open;      /* This pass has left a claim open. */
    uint32_t batch_max;  /* Falls while requests time out. */
    uint64_t pause_ms;   /* Grows while nothing is resolved. */
    uint64_t retry_ms;   /* Monotonic; no round starts earlier. */
    /* Below feature level 3, claims in doubt stay pending: the highest of their positions. */
    uint64_t doubt_end;
    char blocked[(2 * NAME_MAX_SIZE) + 192]; /* What the last round waited for; may be empty. */
};

void claimer_init(struct claimer *claimer);

/* Start a round if claims are open. At the end of each loop iteration. */
void claimer_turn(struct broker *broker);

/* What an open claim waits for. Borrowed until the loop goes on. */
const char *claimer_reason(const struct claimer *claimer, const struct transaction *claim);

/* Appends the members `claims`, `claimsHalted` and `claimsWaitFor` of the replica's status. */
void claimer_describe(const struct broker *broker, struct json_writer *json);

#endif
