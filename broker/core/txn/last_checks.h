/* The latest check-back of each undecided transaction: who was asked, and what the checkers
 * said last.
 *
 * A response names only its transaction, and with host names a stock client sends it on a second,
 * anonymous connection. So any response is taken for that of the latest check. This affects whom
 * the next check asks and what a finding says, and never an outcome.
 *
 * This state exists only in the leader's memory. Loop thread only. */
#ifndef BROKER_CORE_TXN_LAST_CHECKS_H
#define BROKER_CORE_TXN_LAST_CHECKS_H

#include "broker/core/txn/check_choice.h"
#include "broker/machine/machine.h"

struct last_check {
    struct map_node node;   /* private */
    struct list in_unswept; /* private */
    uint64_t position;      /* Of the half message. */
    struct check_candidate asked;
    bool answered;
    uint32_t unanswered; /* Checks sent since the latest response. */
    /* The latest response, which may be to an earlier check, and its log time; 0 if none came. */
    enum decision response;
    uint64_t response_ms;
    /* A producer that said "rollback" and is not known to send to the topic; zeroed if none did. */
    struct check_candidate denier;
};

struct last_checks {
    struct map by_position;
    struct list unswept; /* In the order in which the sweep visits them. */
};

void last_checks_init(struct last_checks *checks);
/* Frees all entries. The struct stays valid. */
void last_checks_reset(struct last_checks *checks);
/* Examines up to `max` transactions, and forgets those that are decided. */
void last_checks_sweep(struct last_checks *checks, const struct machine *machine, size_t max);

/* Notes a check-back that was sent. It also sweeps, so that there are at most about twice as many
 * entries as undecided transactions. */
void last_checks_add(struct last_checks *checks, const struct machine *machine, uint64_t position,
                     struct check_candidate asked);

/* Returns NULL if this leader has sent no check-back about the transaction. The entry is valid
 * until the next sweep, addition or reset. */
struct last_check *last_checks_find(const struct last_checks *checks, uint64_t position);

#endif
