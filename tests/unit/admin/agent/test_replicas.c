/* Which replica the agent chooses when its nameservers disagree, or one cannot be used. */
#include "tests/support/test.h"

#include "admin/agent/replicas.h"

enum { ALL = 7, START_MS = 10000 };

struct view {
    struct agent_replicas replicas;
    struct host current;
    uint64_t now_ms;
};

static struct host host_of(char name)
{
    return (struct host){.address = (uint32_t)name, .port = 10911};
}

/* One letter for each replica. A leading '*' makes the first the master. */
static void lists(struct view *view, size_t nameserver, const char *names)
{
    struct replica_listing listing = {.has_master = names[0] == '*'};
    for (const char *name = names + listing.has_master; *name != '\0'; name++) {
        listing.hosts[listing.count++] = host_of(*name);
    }
    (void)replicas_take(&view->replicas, nameserver, &listing, view->current, view->now_ms);
}

static char choose(struct view *view, nameserver_set heard)
{
    view->current = replicas_choose(&view->replicas, heard, view->current, view->now_ms);
    return (char)view->current.address;
}

static struct view healthy(void)
{
    struct view view = {.current = host_of('a'), .now_ms = START_MS};
    for (size_t i = 0; i < 3; i++) {
        lists(&view, i, "*abc");
    }
    return view;
}

static void most_nameservers_decide_and_then_the_latest(void **state)
{
    (void)state;
    struct view view = healthy();
    lists(&view, 1, "*bc");
    assert_int_equal(choose(&view, ALL), 'a');
    lists(&view, 0, "*abc");
    assert_int_equal(choose(&view, 3), 'b');
    lists(&view, 2, "*bc");
    assert_int_equal(choose(&view, ALL), 'b');
}

static void a_follower_stands_in_while_the_master_is_out_of_reach(void **state)
{
    (void)state;
    struct view view = healthy();
    replicas_find(&view.replicas, host_of('a'))->unreachable = true;
    assert_int_equal(choose(&view, ALL), 'b');
    lists(&view, 1, "c"); // It is cut off with b.
    assert_int_equal(choose(&view, ALL), 'c');
    replicas_find(&view.replicas, host_of('c'))->rejected_ms = view.now_ms;
    assert_int_equal(choose(&view, ALL), 'b');
    replicas_find(&view.replicas, host_of('a'))->unreachable = false;
    assert_int_equal(choose(&view, ALL), 'a');
}

static void an_election_is_awaited_but_not_for_long(void **state)
{
    (void)state;
    struct view view = healthy();
    lists(&view, 0, "bc");
    assert_int_equal(choose(&view, 1), 'a');
    view.now_ms += REPLICA_ELECTION_MS;
    assert_int_equal(choose(&view, 1), 'b');
    lists(&view, 0, "");
    assert_int_equal(choose(&view, 1), 'b');
}

static void a_new_master_finds_a_place_among_many_followers(void **state)
{
    (void)state;
    struct view view = healthy();
    lists(&view, 0, "defghijklmno");
    lists(&view, 1, "*z");
    assert_int_equal(choose(&view, 3), 'z');
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(most_nameservers_decide_and_then_the_latest),
        cmocka_unit_test(a_follower_stands_in_while_the_master_is_out_of_reach),
        cmocka_unit_test(an_election_is_awaited_but_not_for_long),
        cmocka_unit_test(a_new_master_finds_a_place_among_many_followers),
    };
    return cmocka_run_group_tests_name("replicas", tests, NULL, NULL);
}
