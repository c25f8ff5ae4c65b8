/* The gateway's list of broker groups follows the topology. */
#include "tests/support/test.h"

#include "broker/grpc/links/catalog.h"

#include <stdio.h>

static struct settings settings;
static struct topology topology;
static struct catalog catalog;
static struct host dialed[8];
static size_t dials;
static size_t hang_ups;
static struct host *last_used;

static uint64_t now(void *context)
{
    (void)context;
    return UINT64_C(1) << 32;
}

static void *dial(void *context, struct link *link, struct host host)
{
    (void)context;
    (void)link;
    dialed[dials] = host;
    return &dialed[dials++];
}

static bool request(void *remote, struct command *command, uint64_t timeout_ms, link_cb *done,
                    void *context)
{
    (void)command;
    (void)timeout_ms;
    (void)done;
    (void)context;
    last_used = remote;
    return true;
}

static void hang_up(void *remote)
{
    (void)remote;
    hang_ups++;
}

static struct topology_group *place(const char *name, int32_t number, unsigned first, unsigned last)
{
    struct topology_group *group = topology_group_named(&topology, slice_text(name));
    group = group != NULL ? group : topology_add_group(&topology, slice_text(name), number);
    for (unsigned id = first; id <= last; id++) {
        node_set_put(&group->replicas, id, true);
    }
    group->placed = group->replicas;
    group->state = GROUP_ACTIVE;
    return group;
}

static void open_node(const char *id)
{
    static const struct clock clock = {now, now, NULL};
    static const struct gateway_ports ports = {
        .clock = &clock, .dial = dial, .request = request, .hang_up = hang_up};
    const char *const keys[] = {"nodes=1@a:1000:5000;2@b:1000:5000;3@c:1000:5000;4@d:1000:5000",
                                "groups=x@1,2,3", id};
    assert_int_equal(settings_load(&settings, NULL, keys, 3, NULL), STATUS_OK);
    settings_seed_topology(&settings, &topology);
    catalog = (struct catalog){.asked = true};
    dials = hang_ups = 0;
    catalog_init(&catalog, &ports, &settings);
    place("x", 0, 1, 3);
}

static int close_node(void **state)
{
    (void)state;
    catalog_close(&catalog);
    settings_close(&settings);
    return 0;
}

/* Where a request for the group goes. */
static const char *destination(const char *name)
{
    static char text[HOST_TEXT_SIZE];
    struct draft draft;
    draft_init(&draft, 1);
    last_used = NULL;
    link_notify(&catalog_find(&catalog, slice_text(name))->link, &draft);
    return last_used == NULL ? "" : host_text(*last_used, text);
}

static void a_group_is_in_use_while_it_is_listed(void **state)
{
    (void)state;
    open_node("nodeId=1");
    struct topology_group *added = place("new", 1, 2, 4);
    for (added->state = GROUP_STARTING; added->state <= GROUP_RETIRED; added->state++) {
        catalog_follow(&catalog, &topology);
        assert_int_equal(catalog.count, group_state_is_listed(added->state) ? 2 : 1);
        assert_string_equal(destination("new"), added->state == GROUP_RETIRED ? "" : "b:1010");
        assert_string_equal(catalog_any(&catalog)->name.text, "x");
    }
}

static void requests_leave_a_replica_before_it_stops(void **state)
{
    (void)state;
    open_node("nodeId=1");
    place("x", 0, 1, 4);
    topology.move_count = 1;
    topology.moves[0] = (struct topology_move){.from = 1, .to = 4, .phase = MOVE_COPYING};
    catalog_follow(&catalog, &topology);
    struct target *target = catalog_find(&catalog, slice_text("x"));
    assert_string_equal(destination("x"), "127.0.0.1:1000");
    assert_int_equal(target->addresses.count, 4); // Its own twice, and not the target's.
    topology.moves[0].phase = MOVE_HANDING;
    catalog_follow(&catalog, &topology);
    assert_string_equal(destination("x"), "b:1000");
    assert_int_equal(hang_ups, 0); // Responses still come over the old connection.
    link_on_former_lost(&target->link);
    assert_int_equal(hang_ups, 1);
    assert_string_equal(destination("x"), "b:1000");
    assert_int_equal(dials, 2);
}

static void a_node_without_groups_serves_128_of_them(void **state)
{
    (void)state;
    open_node("nodeId=4");
    assert_false(catalog.ready);
    for (int number = 1; number < 128; number++) {
        char name[16];
        snprintf(name, sizeof name, "y%d", number);
        place(name, number, 2, 3);
    }
    catalog_follow(&catalog, &topology);
    assert_true(catalog.ready);
    assert_int_equal(catalog.count, 128);
    assert_string_equal(destination("y127"), "b:2270");
    struct target *first = catalog_any(&catalog);
    target_avoid(first);
    assert_ptr_not_equal(catalog_any(&catalog), first);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_group_is_in_use_while_it_is_listed, close_node),
        cmocka_unit_test_teardown(requests_leave_a_replica_before_it_stops, close_node),
        cmocka_unit_test_teardown(a_node_without_groups_serves_128_of_them, close_node),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
