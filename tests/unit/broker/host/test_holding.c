/* The holding rule on three hosts, under a model of VRRP and seeded faults. */
#include "tests/support/test.h"

#include "broker/host/rules/holding.h"
#include "common/base/random.h"

#include <string.h>

enum { HOSTS = 3, STEP_MS = 50, DELAY_MS = 35000, TAKEOVER_MS = 700, MINUTE = 60000, NOBODY = -1 };

static struct {
    struct holding holdings[HOSTS];
    struct holding_facts facts[HOSTS];
    bool without_keepalived[HOSTS];
    int holder;
    uint64_t now;
    uint64_t term;
    uint64_t outranked_ms; /* For how long a higher priority than the holder's has been waiting. */
    uint64_t offered_ms;   /* When routes last named the address. */
    unsigned moves;
    unsigned abrupt; /* Moves while clients may still have had the address in their routes. */
} site;

static uint8_t priority(int host)
{
    return host == NOBODY || site.without_keepalived[host]
               ? 0
               : holding_priority(&site.holdings[host], &site.facts[host], site.now);
}

static void step(void)
{
    int best = site.holder;
    site.now += STEP_MS;
    for (int i = 0; i < HOSTS; i++) {
        site.facts[i].held = i == site.holder;
        holding_step(&site.holdings[i], &site.facts[i], site.now);
        site.offered_ms = site.holdings[i].state == HOLDING_OFFERED ? site.now : site.offered_ms;
        assert_true(site.facts[i].serving > 0 || site.holdings[i].state != HOLDING_OFFERED);
    }
    for (int i = 0; i < HOSTS; i++) {
        best = priority(i) > priority(best) ? i : best;
    }
    best = priority(best) == 0 ? NOBODY : best;
    site.outranked_ms = best == site.holder ? 0 : site.outranked_ms + STEP_MS;
    if (best != site.holder && (priority(site.holder) == 0 || site.outranked_ms >= TAKEOVER_MS)) {
        assert_true(best == NOBODY || site.facts[best].serving > 0);
        site.moves++;
        site.abrupt += site.holder != NOBODY && site.now < site.offered_ms + DELAY_MS;
        site.holder = best;
    }
}

static void advance(uint64_t ms)
{
    for (uint64_t end = site.now + ms; site.now < end;) {
        step();
    }
}

static void elect(int leader)
{
    site.term++;
    for (int i = 0; i < HOSTS; i++) {
        site.facts[i].leads = i == leader;
        site.facts[i].leader_term = i == leader ? 0 : site.term;
    }
}

static void fail_replicas(int host, unsigned count)
{
    site.facts[host].serving = 2 - count;
    site.facts[host].failing = count;
}

static int set_up(void **state)
{
    (void)state;
    memset(&site, 0, sizeof site);
    for (unsigned i = 0; i < HOSTS; i++) {
        site.facts[i] =
            (struct holding_facts){.node_id = i + 1, .move_delay_ms = DELAY_MS, .serving = 2};
    }
    elect(0);
    advance(MINUTE);
    return 0;
}

static void follows_a_leader_that_stays_but_not_one_that_visits(void **state)
{
    (void)state;
    elect(1);
    advance(DELAY_MS);
    elect(0);
    advance(MINUTE);
    assert_int_equal(site.moves, 0);
    elect(1);
    advance(MINUTE);
    assert_int_equal(site.holder, 1);
    assert_int_equal(site.abrupt, 0);
}

static void leaves_a_failing_host_at_once_unless_all_fail_alike(void **state)
{
    (void)state;
    for (int i = 0; i < HOSTS; i++) {
        fail_replicas(i, 1);
    }
    advance(MINUTE);
    assert_int_equal(site.moves, 0);
    fail_replicas(1, 0);
    advance(1000);
    assert_int_equal(site.holder, 1);
    fail_replicas(1, 2);
    advance(1000);
    assert_int_equal(site.holder, 0);
}

static void a_drained_host_keeps_it_only_for_lack_of_another(void **state)
{
    (void)state;
    site.without_keepalived[1] = site.without_keepalived[2] = site.facts[0].drained = true;
    advance(MINUTE);
    assert_int_equal(site.holdings[0].state, HOLDING_KEPT);
    site.without_keepalived[2] = false;
    advance(1000);
    assert_int_equal(site.holder, 2);
    assert_int_equal(site.abrupt, 0);
}

static void running_calls_delay_the_reset_for_a_limited_time(void **state)
{
    (void)state;
    site.facts[0].drained = site.facts[0].busy = true;
    advance(DELAY_MS + HOLDING_CLOSE_MAX_MS);
    assert_int_equal(site.holdings[0].state, HOLDING_CLOSING);
    advance(500);
    assert_int_not_equal(site.holder, 0);
}

static void the_older_of_two_holders_wins(void **state)
{
    (void)state;
    site.facts[2].held = true;
    holding_step(&site.holdings[2], &site.facts[2], site.now);
    assert_true(priority(0) > priority(2));
}

static void stage(struct random *random, bool faults)
{
    int host = (int)random_below(random, HOSTS);
    switch (random_below(random, faults ? 5 : 3)) {
    case 0:
        elect(host);
        break;
    case 1:
        site.facts[host].drained = !site.facts[host].drained;
        break;
    case 2:
        site.facts[host].absent = !site.facts[host].absent;
        break;
    case 3:
        fail_replicas(host, (unsigned)random_below(random, 3));
        break;
    default:
        site.without_keepalived[host] = random_below(random, 3) == 0;
    }
    advance(random_below(random, random_below(random, 2) == 0 ? 2000 : MINUTE));
}

static void any_history_settles_and_only_faults_move_it_abruptly(void **state)
{
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct random random = {seed};
        bool faults = seed % 2 == 1;
        set_up(state);
        for (int i = 0; i < 20; i++) {
            stage(&random, faults);
        }
        elect((int)random_below(&random, HOSTS));
        advance(4ULL * MINUTE);
        site.moves = 0;
        advance(10ULL * MINUTE);
        assert_int_equal(site.moves, 0);
        assert_true(faults || site.abrupt == 0);
        for (int i = 0; i < HOSTS; i++) {
            if (site.facts[i].serving > 0 && !site.facts[i].drained &&
                !site.without_keepalived[i]) {
                assert_int_equal(site.offered_ms, site.now);
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(follows_a_leader_that_stays_but_not_one_that_visits, set_up),
        cmocka_unit_test_setup(leaves_a_failing_host_at_once_unless_all_fail_alike, set_up),
        cmocka_unit_test_setup(a_drained_host_keeps_it_only_for_lack_of_another, set_up),
        cmocka_unit_test_setup(running_calls_delay_the_reset_for_a_limited_time, set_up),
        cmocka_unit_test_setup(the_older_of_two_holders_wins, set_up),
        cmocka_unit_test(any_history_settles_and_only_faults_move_it_abruptly),
    };
    return cmocka_run_group_tests_name("holding", tests, NULL, NULL);
}
