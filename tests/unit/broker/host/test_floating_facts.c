/* The setting floatingAddresses, and which broker groups an address stands for on a node. */
#include "tests/support/test.h"

#include "broker/core/config/settings_record.h"
#include "broker/host/floating/floating_facts.h"
#include "broker/host/group_feed.h"

enum { X = 0x0A000065, Y, NOW = 10 };

static struct settings settings;

/* Node 1 of four. Only node 2 runs all groups. */
static enum status load(const char *addresses, const char *other)
{
    char floating[256];
    snprintf(floating, sizeof floating, "floatingAddresses=%s", addresses);
    const char *const keys[] = {
        "nodes=1@10.0.0.1:1000:2000;2@b:1000:2000;3@c:1000:2000;4@d:1000:2000",
        "groups=x@1,2,3;y@1,2,3;z@1,2,4;w@2,3,4", floating, other};
    return settings_load(&settings, NULL, keys, other == NULL ? 3 : 4, NULL);
}

/* The replicas of x and y serve, and that of z has not started. */
static struct node_view *view_of(const char *addresses)
{
    assert_int_equal(load(addresses, NULL), STATUS_OK);
    struct topology *topology = topology_copy(NULL);
    settings_seed_topology(&settings, topology);
    for (size_t i = 0; i < settings.listed_count; i++) {
        topology_group_numbered(topology, (int32_t)i)->replicas = settings.listed[i].members;
    }
    struct node_view *view = node_view_new(&settings, topology);
    for (size_t i = 0; i < 2; i++) {
        view->feeds[i] = group_feed_new();
        view->feeds[i]->standing.serves_until_ms = NOW + 1;
        view->feeds[i]->standing.term = 7;
    }
    return view;
}

static void unusable_settings_are_rejected(void **state)
{
    (void)state;
    static const char *const bad[][2] = {{"mq"},
                                         {"10.0.0.9:1"},
                                         {"127.0.0.9"},
                                         {"10.0.1.0"},
                                         {"10.0.0.1"},
                                         {"@10.0.0.9"},
                                         {"x@"},
                                         {"10.0.0.9/"},
                                         {"10.0.0.9/33"},
                                         {"10.0.0.9/24/24"},
                                         {"/24"},
                                         {"10.0.0.9/24 10.0.0.8/24"},
                                         {"10.0.0.6,10.0.0.7,10.0.0.8,10.0.0.9,10.0.0.10"},
                                         {"10.0.0.8;10.0.0.9"},
                                         {"x@10.0.0.8;10.0.0.9"},
                                         {"x@10.0.0.8;x@10.0.0.9"},
                                         {"x@10.0.0.8;y@10.0.1.8"},
                                         {"10.0.0.9", "stableAddress=proxy"},
                                         {"10.0.0.9", "listenAddress=10.0.0.1"}};
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(load(bad[i][0], bad[i][1]), STATUS_INVALID_ARGUMENT);
    }
}

static void addresses_may_be_typed_as_for_cluster_init(void **state)
{
    (void)state;
    static const char *const good[] = {"10.0.0.102/24", "x@10.0.0.101/24; y@10.0.0.102 / 32",
                                       "10.0.0.101/24,10.0.0.102/24, 10.0.0.103;10.0.0.104,"};
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_int_equal(load(good[i], NULL), STATUS_OK);
        int index = floating_list_index(&settings.floating, slice_text("y"));
        assert_int_equal(index, i > 0);
        assert_string_equal(settings.floating.items[index].text, "10.0.0.102");
        settings_close(&settings);
    }
}

static void one_address_stands_for_all_groups(void **state)
{
    (void)state;
    struct node_view *view = view_of("10.0.0.101");
    assert_ptr_equal(view->plan.replicas[0].group.client_bind.name, HOST_ANY);
    struct holding_facts facts = floating_facts(&settings, view, 0, NOW);
    assert_true(facts.serving == 2 && facts.failing == 1 && facts.absent == 1);
    assert_int_equal(facts.leader_term, 0);
    assert_int_equal(floating_facts(&settings, view, 0, NOW + 1).serving, 0);
    node_view_release(view);
    settings_close(&settings);
}

static void a_group_borrows_only_an_address_that_stays_on_its_hosts(void **state)
{
    (void)state;
    struct node_view *view = view_of("x@10.0.0.101; y @ 10.0.0.102, z@10.0.0.103;w@10.0.0.104;");
    const struct group_settings *y = &view->plan.replicas[1].group;
    assert_int_equal(floating_choose(&settings, view, y, 0xF), Y);
    assert_int_equal(floating_choose(&settings, view, y, 0xD), X);
    assert_int_equal(floating_choose(&settings, view, y, 0xC), 0);
    struct holding_facts facts = floating_facts(&settings, view, 1, NOW);
    assert_true(facts.serving == 1 && facts.failing == 0 && facts.leader_term == 7);
    assert_int_equal(floating_facts(&settings, view, 3, NOW).serving, 0);
    node_view_release(view);
    settings_close(&settings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unusable_settings_are_rejected),
        cmocka_unit_test(addresses_may_be_typed_as_for_cluster_init),
        cmocka_unit_test(one_address_stands_for_all_groups),
        cmocka_unit_test(a_group_borrows_only_an_address_that_stays_on_its_hosts),
    };
    return cmocka_run_group_tests_name("floating_facts", tests, NULL, NULL);
}
