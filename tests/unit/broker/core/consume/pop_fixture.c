#include "tests/unit/broker/core/consume/pop_fixture.h"
#include "broker/machine/consumers/pops.h"

#include <stdio.h>

struct harness *harness;
struct harness_pipe *producer;
struct harness_pipe *consumer;

int setup(void **state)
{
    (void)state;
    harness = harness_new(1);
    producer = harness_connect(harness_leader(harness), 5001);
    consumer = harness_connect(harness_leader(harness), 5000);
    return 0;
}

int teardown(void **state)
{
    (void)state;
    harness_disconnect(consumer);
    harness_disconnect(producer);
    harness_free(harness);
    return 0;
}

void send_some(const char *properties, int count)
{
    for (int i = 0; i < count; i++) {
        send_message(producer, 1, "T", properties, slice_text("body"));
        harness_commit(harness);
        expect_answer(producer, 1, 0);
    }
}

struct ask any(void)
{
    return (struct ask){"-1", "32", "0", "0", "TAG", "*"};
}

void pop_with(struct harness_pipe *pipe, int32_t opaque, const struct ask *ask)
{
    harness_send(pipe, POP, opaque, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId",
                 ask->queue_id, "maxMsgNums", ask->max, "invisibleTime", "10000", "pollTime",
                 ask->poll, "bornTime", "1", "initMode", ask->init, "expType", ask->type, "exp",
                 ask->expression, "order", "false", NULL);
}

void pop(struct harness_pipe *pipe, int32_t opaque, const char *max)
{
    struct ask ask = any();
    ask.max = max;
    pop_with(pipe, opaque, &ask);
}

void pop_and_wait(struct harness_pipe *pipe, int32_t opaque)
{
    struct ask ask = any();
    ask.poll = "15000";
    pop_with(pipe, opaque, &ask);
}

const char *offsets_of(struct slice body, struct message *last)
{
    static char text[256];
    size_t size = 0;
    size_t written = 0;
    text[0] = '\0';
    while (body.size > 0) {
        assert_int_equal(message_decode(body, last, &size), STATUS_OK);
        assert_true(message_body_crc(last->body) == last->body_crc);
        written += (size_t)snprintf(text + written, sizeof text - written, "%s%d",
                                    written == 0 ? "" : ",", (int)last->queue_offset);
        body = slice_from(body, size);
    }
    return text;
}

void expect_offsets(struct command answer, const char *offsets)
{
    struct message last;
    assert_string_equal(offsets_of(answer.body, &last), offsets);
}

int64_t popped(struct harness_pipe *pipe, const char *max, const char *offsets)
{
    pop(pipe, 77, max);
    harness_commit(harness);
    struct command answer = expect_answer(pipe, 77, 0);
    expect_offsets(answer, offsets);
    return expect_field(&answer, "popTime");
}

void expect_none(struct harness_pipe *pipe)
{
    pop(pipe, 78, "32");
    harness_commit(harness);
    struct command answer = expect_answer(pipe, 78, 19);
    assert_int_equal(expect_field(&answer, "restNum"), 0);
}

const char *handle_of(int64_t pop_ms, int offset)
{
    static char text[128];
    snprintf(text, sizeof text, "%d %lld 10000 0 0 %s 0 %d", offset, (long long)pop_ms,
             harness_leader(harness)->group.name.text, offset);
    return text;
}

void ask_ack(struct harness_pipe *pipe, const char *offset, const char *handle)
{
    harness_send(pipe, ACK, 5, 0, NO_BODY, "consumerGroup", "G", "topic", "T", "queueId", "0",
                 "extraInfo", handle, "offset", offset, NULL);
}

void ack(const char *offset, const char *handle, int32_t code)
{
    ask_ack(consumer, offset, handle);
    harness_commit(harness);
    expect_answer(consumer, 5, code);
}

uint32_t waiting(void)
{
    return machine_popped_count(harness_leader(harness)->machine, slice_text("G"), slice_text("T"),
                                0);
}
