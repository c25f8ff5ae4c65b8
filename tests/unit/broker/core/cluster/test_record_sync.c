/* What a broker group does for the cluster's record. */
#include "tests/support/test.h"

#include "tests/support/broker_expect.h"

#include <stdlib.h>

static void the_scan_for_a_retirement_keeps_an_idle_group_from_dozing(void **state)
{
    (void)state;
    struct harness *harness = harness_new(1);
    struct broker *broker = &harness_leader(harness)->broker;
    struct topology *topology = topology_copy(NULL);
    struct topology_group *own = topology_add_group(topology, name_slice(&broker->group->name), 0);
    own->state = GROUP_ACTIVE;
    broker->topology = topology;
    assert_int_equal(harness_stepping_ticks(harness, 3000), 0);
    own->state = GROUP_DRAINING;
    assert_in_range(harness_stepping_ticks(harness, 3000), 2, 8);
    harness_free(harness);
    free(topology);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_scan_for_a_retirement_keeps_an_idle_group_from_dozing),
    };
    return cmocka_run_group_tests_name("record_sync", tests, NULL, NULL);
}
