#include "tests/sim/cluster/sim_stops.h"

#include "broker/host/group_internal.h"
#include "tests/sim/cluster/sim_ledger.h"
#include "tests/sim/cluster/sim_oneway.h"
#include "tests/sim/cluster/sim_story.h"
#include "tests/sim/os/sim_thread.h"

#include <inttypes.h>

#define RULE "orderly stops"

enum {
    ROUNDS = 6,
    GAP_BITS = 5, /* Gaps between stops of up to 32 us, 1 ms, 33 ms or 1 s. */
    DEADLINE_US = 2 * SIM_SECOND,
    SETTLE_US = 3 * SIM_SECOND,
    STREAM_US = 200 * SIM_MS,
    LEADER_WAIT_MS = 2000,
    SINGLE_NODE_OF = 6,
};

static int64_t first_offset; /* Of the stream's messages. */

void sim_stops_draw(struct sim_plan *plan)
{
    sim_plan_draw_settling(plan);
    plan->settling = false;
    plan->stops = true;
    plan->groups = 1;
    plan->balance_ms = 0;
    plan->leader_wait_ms = LEADER_WAIT_MS;
    plan->nodes = sim_one_in(SIM_FAULT, SINGLE_NODE_OF) ? 1 : plan->nodes;
}

static bool is_led(void)
{
    int leader = sim_group_leader(0);
    return leader >= 0 && broker_leads(sim_node_broker((size_t)leader, 0));
}

static const struct machine *leaders_machine(void)
{
    story_await(is_led, "a leader");
    return sim_node_broker((size_t)sim_group_leader(0), 0)->machine;
}

static int64_t queue_end(void)
{
    const struct queue *queue = machine_queue_find(leaders_machine(), slice_text(STORY_TOPIC), 0);
    return queue == NULL ? 0 : queue->offset_next;
}

static void check_reads(void)
{
    const struct oneway_reads *reads = oneway_reads();
    struct machine_counters counters;
    machine_counters(leaders_machine(), &counters);
    uint64_t sends = (uint64_t)(queue_end() - first_offset) - counters.commits;
    if (counters.commits != reads->commits || sends != reads->sends) {
        sim_violation(RULE,
                      "the log has %" PRIu64 " of %" PRIu64 " commits and %" PRIu64 " of %" PRIu64
                      " sends that were read",
                      counters.commits, reads->commits, sends, reads->sends);
    }
    for (size_t node = 0; node < sim_node_count(); node++) {
        int64_t offset = 0;
        machine_offset_find(leaders_machine(), oneway_group(node), slice_text(STORY_TOPIC), 0,
                            &offset);
        if (offset != reads->offsets[node]) {
            sim_violation(RULE, "%s has read the offset %" PRId64 ", but it is %" PRId64,
                          sim_node_host(node)->name, reads->offsets[node], offset);
        }
    }
}

static unsigned relapses_of(size_t blamed)
{
    unsigned count = 0;
    for (size_t node = 0; node < sim_node_count(); node++) {
        struct broker *broker = sim_node_broker(node, 0);
        if (broker != NULL) {
            const struct group_host *host = CONTAINER_OF(broker, struct group_host, broker);
            count += probation_of(&host->membership.succession.probations, blamed + 1).relapses;
        }
    }
    return count;
}

/* Stops `count` nodes from `first` on, at once or in turn, and waits until their replicas have
 * closed. */
static void stop_nodes(size_t first, size_t count)
{
    uint64_t gap_us = UINT64_C(1) << (GAP_BITS * sim_between(SIM_FAULT, 1, 4));
    for (size_t i = 0; i < count; i++) {
        story_pass(i == 0 ? 0 : sim_draw(SIM_FAULT, gap_us));
        sim_node_want((first + i) % sim_node_count(), false);
        sim_node_stop((first + i) % sim_node_count());
    }
    uint64_t deadline_us = sim_now_us() + DEADLINE_US;
    for (size_t node = 0; node < sim_node_count(); node++) {
        while (!sim_node_wanted(node) && sim_node_broker(node, 0) != NULL) {
            story_pass(SIM_MS);
        }
        if (sim_now_us() >= deadline_us) {
            sim_violation(RULE, "%s runs into its deadline", sim_node_host(node)->name);
        }
    }
}

/* Or the only node. Returns how many commits were read meanwhile. */
static uint64_t stop_minority(size_t first)
{
    uint64_t commits = oneway_reads()->commits;
    unsigned relapses = relapses_of(first);
    stop_nodes(first, sim_node_count() > 4 ? sim_between(SIM_FAULT, 1, 2) : 1);
    commits = oneway_reads()->commits - commits;
    oneway_end();
    if (relapses_of(first) > relapses) {
        sim_violation(RULE, "the stop of %s counts as a failure", sim_node_host(first)->name);
    }
    return commits;
}

static void create_topic(void *context)
{
    (void)context;
    struct raftmq_client *client = story_client_new();
    while (!story_send(client, 1, 0, 0)) {
        sim_sleep(STREAM_US);
    }
    raftmq_client_close(client);
    sim_process_die(SIM_EXIT);
}

static void on_topic_created(void *created, enum sim_death death)
{
    *(bool *)created = death == SIM_EXIT;
}

uint64_t sim_stops_run(void)
{
    uint64_t commits = 0;
    bool created = false;
    ledger_drop_model(); // It knows only the bank's transactions.
    oneway_open();
    sim_process_start(sim_host_new("creator", STORY_CLIENT_ADDRESS), create_topic, NULL,
                      on_topic_created, &created);
    while (!created) {
        story_pass(SIM_SECOND);
    }
    story_pass(SETTLE_US);
    first_offset = queue_end();
    for (unsigned round = 0; round < ROUNDS; round++) {
        size_t first = sim_one_in(SIM_FAULT, 2) ? (size_t)sim_group_leader(0)
                                                : sim_draw(SIM_FAULT, sim_node_count());
        oneway_begin();
        story_pass(STREAM_US + sim_draw(SIM_FAULT, STREAM_US));
        if (sim_one_in(SIM_FAULT, 3)) {
            oneway_end();
            stop_nodes(first + 1, sim_node_count()); // Mostly with the leader last.
        } else {
            commits += stop_minority(first);
        }
        for (size_t node = 0; node < sim_node_count(); node++) {
            while (!sim_node_wanted(node) && sim_node_up(node)) {
                story_pass(SIM_MS);
            }
            sim_node_want(node, true);
        }
        story_await(is_led, "a leader");
        story_pass(SETTLE_US);
        check_reads();
    }
    return commits;
}
