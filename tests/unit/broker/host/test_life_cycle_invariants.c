/* Each invariant of a replica's life cycle fails when one field is changed. The simulator shows
 * that they hold for real replicas. */
#include "broker/host/life_cycle_invariants.h"
#include "tests/support/expect_broken.h"

static struct group_host host;
/* Stands for any part that exists. The invariants never look inside one. */
static void *const part = &host;

static const char *check(void)
{
    return life_cycle_invariants(&host);
}

static void enter(enum stopping state)
{
    memset(&host, 0, sizeof host);
    host.stopping = state;
    host.kv = part;
    host.machine = host.broker.machine = part;
    host.replica = state < CHECKPOINTING ? part : NULL;
    host.registrar = state < CLOSING_NETWORK ? part : NULL;
    host.broker.stopping = state >= CLOSING_NETWORK;
    host.stop_wanted = state > RUNNING;
    list_init(&host.broker.proposer.proposed);
}

static void a_running_replica_has_all_its_parts(void **state)
{
    (void)state;
    enter(RUNNING);
    EXPECT_BROKEN(check(), host.kv, NULL, "the store");
    EXPECT_BROKEN(check(), host.replica, NULL, "Raft runs");
    EXPECT_BROKEN(check(), host.registrar, NULL, "registrar");
    EXPECT_BROKEN(check(), host.broker.stopping, true, "core knows");
    EXPECT_BROKEN(check(), host.final_upload, part, "final upload");
    host.thread.ended = true;
    assert_string_equal(check(), "a replica ends only after it has stopped");
}

static void a_replica_stops_for_a_reason(void **state)
{
    (void)state;
    enter(TRANSFERRING);
    EXPECT_BROKEN(check(), host.stopping, RUNNING, "told to stop");
    EXPECT_BROKEN(check(), host.stop_wanted, false, "told to stop");
    enter(CLOSING_REPLICA);
    host.stop_wanted = false;
    host.recovery = RECOVERY_CATCH_UP;
    EXPECT_BROKEN(check(), host.recovery, RECOVERY_LOG_CORRUPT, "to stop or to recover");
}

static void the_parts_close_in_order(void **state)
{
    (void)state;
    enter(CLOSING_REPLICA);
    EXPECT_BROKEN(check(), host.stopping, CLOSING_NETWORK, "last client connection");
    EXPECT_BROKEN(check(), host.clients.count, 1, "clients are connected");
    EXPECT_BROKEN(check(), host.peer_calls, part, "calls no other");
    enter(CHECKPOINTING);
    EXPECT_BROKEN(check(), host.replica, part, "Raft runs");
    EXPECT_BROKEN(check(), host.broker.proposer.proposed.next, part, "every proposal");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_running_replica_has_all_its_parts),
        cmocka_unit_test(a_replica_stops_for_a_reason),
        cmocka_unit_test(the_parts_close_in_order),
    };
    return cmocka_run_group_tests_name("life_cycle_invariants", tests, NULL, NULL);
}
