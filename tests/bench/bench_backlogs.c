/* The processor time of a trim with many consumer groups, which have all read nothing of one topic.
 *
 *   bench_backlogs */
#include "broker/machine/consumers/losses.h"
#include "tests/support/broker_expect.h"

#include <stdio.h>
#include <time.h>

static const char *const queues[] = {"0", "1", "2", "3", "4", "5", "6", "7"};
enum { QUEUES = sizeof queues / sizeof queues[0] };

static double processor_ms(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return ((double)now.tv_sec * 1e3) + ((double)now.tv_nsec / 1e6);
}

static void settle(struct harness *harness, struct harness_pipe *client)
{
    harness_commit(harness);
    expect_answer(client, 1, 0);
}

static void populate(struct harness *harness, struct harness_pipe *client, unsigned groups)
{
    harness_raise_level(harness);
    harness_send(client, 17, 1, 0, NO_BODY, "topic", "T", "readQueueNums", "8", "writeQueueNums",
                 "8", NULL);
    settle(harness, client);
    for (unsigned i = 0; i < groups * QUEUES; i++) {
        char group[16];
        snprintf(group, sizeof group, "G%u", i / QUEUES);
        harness_send(client, 15, 1, 0, NO_BODY, "consumerGroup", group, "topic", "T", "queueId",
                     queues[i % QUEUES], "commitOffset", "0", NULL);
        settle(harness, client);
    }
    for (unsigned i = 0; i < 3 * QUEUES; i++) {
        if (i > 0 && i % QUEUES == 0) {
            harness_next_segment(harness);
        }
        harness_send(client, 310, 1, 0, slice_text("body"), "a", "P", "b", "T", "c", "TBW102", "d",
                     "8", "e", queues[i % QUEUES], "f", "0", "g", "1", "h", "0", "i", "", "j", "0",
                     NULL);
        settle(harness, client);
    }
}

static void measure(unsigned groups, bool spares)
{
    struct harness *harness = harness_new(1);
    struct harness_replica *leader = harness_leader(harness);
    struct harness_pipe *client = harness_connect(leader, 5000);
    populate(harness, client, groups);
    leader->settings.spare_ms = spares ? UINT32_MAX : 0;
    leader->settings.log_size_max = SEGMENT_SIZE;
    double began_ms = processor_ms();
    double longest_ms = 0;
    for (unsigned turns = leader->turns_wanted; machine_cut_done(leader->machine).position == 0;) {
        bool idle = turns == leader->turns_wanted;
        double step_ms = processor_ms();
        turns = leader->turns_wanted;
        if (harness->committed < harness->entry_count) {
            harness_commit(harness);
        } else if (idle) {
            harness->now_ms += BROKER_TICK_MS;
            broker_tick(&leader->broker);
        }
        harness_run_reads(harness);
        harness_turn(harness);
        step_ms = processor_ms() - step_ms;
        longest_ms = step_ms > longest_ms ? step_ms : longest_ms;
    }
    assert_int_equal(machine_lost_total(leader->machine, WORK_MESSAGES),
                     spares ? 0 : groups * QUEUES);
    printf("%5u groups, %-6s: %5.1f ms in all, longest turn %4.1f ms\n", groups,
           spares ? "spared" : "lost", processor_ms() - began_ms, longest_ms);
    harness_disconnect(client);
    harness_free(harness);
}

int main(void)
{
    for (unsigned groups = 2000; groups <= 20000; groups *= 10) {
        measure(groups, true);
        measure(groups, false);
    }
    return 0;
}
