#include "broker/core/txn/txn_service.h"

#include "broker/core/broker.h"
#include "broker/core/txn/publication.h"
#include "broker/core/txn/reviewer.h"
#include "broker/core/txn/twin_holders.h"

enum { SWEEP_TICKS = 1000 / BROKER_TICK_MS, SWEPT_MAX = 4096 };

static void on_open(struct broker *broker)
{
    struct txn_state *state = broker->txn = mem_zalloc(sizeof *state);
    checker_init(&state->checker, broker);
    last_checks_init(&state->last_checks);
    claimer_init(&state->claimer);
    state->reviewer = reviewer_new(broker);
    state->twin_holders = twin_holders_new(broker);
    state->publication = publication_new(broker);
    commit_searches_init(&state->commit_searches);
    settle_waits_init(&state->settle_waits);
}

static void on_turn(struct broker *broker)
{
    reviewer_turn(broker->txn->reviewer);
    claimer_turn(broker);
    settle_waits_turn(broker);
}

static void on_flush(struct broker *broker)
{
    publication_turn(broker->txn->publication);
}

static void on_tick(struct broker *broker)
{
    struct txn_state *state = broker->txn;
    reviewer_tick(state->reviewer);
    twin_holders_tick(state->twin_holders);
    publication_tick(state->publication);
    commit_searches_tick(broker);
    contradiction_census_tick(broker);
    if (broker->counters.ticks % SWEEP_TICKS == 0) {
        half_senders_sweep(&state->senders, &broker->channels, SWEPT_MAX);
        last_checks_sweep(&state->last_checks, broker->machine, SWEPT_MAX);
    }
}

static void on_publish(struct broker *broker)
{
    check_delays_tick(broker);
    checker_tick(&broker->txn->checker);
}

static void on_role_changed(struct broker *broker)
{
    last_checks_reset(&broker->txn->last_checks);
    contradiction_census_reset(&broker->txn->census);
    check_delays_reset(&broker->txn->check_delays);
}

static void on_stop(struct broker *broker)
{
    checker_close(&broker->txn->checker);
    commit_searches_close(broker);
}

static void on_close(struct broker *broker)
{
    struct txn_state *state = broker->txn;
    settle_waits_close(broker);
    on_role_changed(broker);
    half_senders_close(&state->senders);
    reviewer_free(state->reviewer);
    state->reviewer = NULL;
    twin_holders_free(state->twin_holders);
    state->twin_holders = NULL;
    publication_free(state->publication);
    state->publication = NULL;
}

const struct service txn_service = {on_open,         on_turn,         on_flush, on_tick, on_publish,
                                    on_role_changed, on_role_changed, on_stop,  on_close};
