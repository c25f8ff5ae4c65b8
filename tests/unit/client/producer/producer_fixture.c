#include "tests/unit/client/producer/producer_fixture.h"

#include <unistd.h>

static enum raftmq_transaction on_check(void *context, const struct raftmq_received *message)
{
    struct fixture *fixture = context;
    memcpy(fixture->checked_body, message->body, message->body_size < 16 ? message->body_size : 15);
    atomic_fetch_add(&fixture->checked, 1);
    return fixture->decide_check;
}

int setup_with_timeout(void **state, uint32_t timeout_ms)
{
    struct fixture *fixture = mem_zalloc(sizeof *fixture);
    char address[32];
    fake_broker_start(&fixture->fake);
    const struct raftmq_client_options options = {
        .nameservers = fake_broker_address(&fixture->fake, address),
        .timeout_ms = timeout_ms,
        .worker_threads = 2,
        .sends_max = 64,
    };
    assert_int_equal(raftmq_client_new(&options, &fixture->client, &fixture->error), RAFTMQ_OK);
    assert_int_equal(raftmq_producer_new(fixture->client, "g", on_check, fixture,
                                         &fixture->producer, &fixture->error),
                     RAFTMQ_OK);
    *state = fixture;
    return 0;
}

int setup(void **state)
{
    return setup_with_timeout(state, 3000);
}

int teardown(void **state)
{
    struct fixture *fixture = *state;
    raftmq_producer_close(fixture->producer);
    raftmq_client_close(fixture->client);
    fake_broker_stop(&fixture->fake);
    free(fixture);
    return 0;
}

struct raftmq_message hello(void)
{
    return (struct raftmq_message){.topic = "T", .body = "hello", .body_size = 5, .tags = "a"};
}

enum raftmq_status send_hello(struct fixture *fixture, uint64_t timeout_ms)
{
    struct raftmq_message message = hello();
    memset(&fixture->result, 0, sizeof fixture->result);
    return raftmq_send(fixture->producer, &message, timeout_ms, &fixture->result, &fixture->error);
}

void wait_for(const atomic_int *counter, int wanted)
{
    for (int i = 0; i < 60000 && atomic_load(counter) < wanted; i++) {
        usleep(1000);
    }
    assert_true(atomic_load(counter) >= wanted);
}
