/* A producer and its client, against a fake broker on loopback. */
#ifndef TESTS_UNIT_CLIENT_PRODUCER_PRODUCER_FIXTURE_H
#define TESTS_UNIT_CLIENT_PRODUCER_PRODUCER_FIXTURE_H

#include "tests/support/fake_broker.h"
#include "tests/support/test.h"

#include "client/include/raftmq.h"

struct fixture {
    struct fake_broker fake;
    struct raftmq_client *client;
    struct raftmq_producer *producer;
    struct raftmq_error error;
    struct raftmq_send_result result;
    atomic_int executed;
    atomic_int checked;
    atomic_int called_back;
    atomic_int failed;
    enum raftmq_transaction decide;       /* What execute() says. */
    enum raftmq_transaction decide_check; /* What the check says. */
    char checked_body[16];
};

/* A test between setup() and teardown(), which make its fixture and free it. */
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

/* The fixture is in *state. A test that closes its producer, of group "g", sets that to NULL. */
int setup(void **state);
int setup_with_timeout(void **state, uint32_t timeout_ms);
int teardown(void **state);

/* To topic T. What it points to is static. */
struct raftmq_message hello(void);
/* Send that one and wait; result and error are the fixture's. Errors: of raftmq_send(). */
enum raftmq_status send_hello(struct fixture *fixture, uint64_t timeout_ms);

/* Until another thread has counted so far; the test fails if that takes too long. */
void wait_for(const atomic_int *counter, int wanted);

#endif
