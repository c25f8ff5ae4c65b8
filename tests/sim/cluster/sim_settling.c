#include "tests/sim/cluster/sim_settling.h"

#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "raft-glue/replica_host.h"
#include "tests/sim/cluster/sim_nodes.h"
#include "tests/sim/cluster/sim_story.h"
#include "tests/sim/os/sim_thread.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    LOOK_US = 100 * SIM_MS,
    QUIET_US = 60 * SIM_SECOND, /* Elections have stopped after this long without one. */
    SETTLE_MAX_US = 400 * SIM_SECOND,
    RETURN_MAX_US = 20 * SIM_SECOND, /* Shorter than any probation. */
    ELECTIONS_PER_NODE = 5, /* In one group, at most. Each drained node may try a sick one twice. */
    BOUT_PERIOD_US = 15 * SIM_SECOND,
    BOUT_US = 4 * SIM_SECOND,
    CRAWL_US = 1200 * SIM_MS,
    PACKET_MAX = 1400,
    CROWDED_PERCENT = 86,
    RESTARTS = 3,
};

enum fault {
    NO_FAULT,
    CRASHES, /* These four come in bouts. */
    FREEZES,
    LINKS_FLAP,
    DISK_STALLS,
    SMALL_PACKETS,
    FAILS_AS_LEADER,
    DOWN,
    DEAF,
    MUTE,
    ONE_LINK_CUT,
    DISK_HANGS,
    DISK_CRAWLS,
    OTHERS_CROWDED,
    FAULTS,
};

/* Here the groups are numbered from 0 to plan->groups, which is the metadata group. */
static struct {
    const struct sim_plan *plan;
    enum fault fault;
    size_t victim;
    uint64_t drains;               /* A bit for each node. */
    unsigned pins[SIM_GROUPS_MAX]; /* Node ids that the client has yet to record; 0: none. */
    uint64_t terms[SIM_GROUPS_MAX];
    uint64_t elections[SIM_GROUPS_MAX];
    uint64_t send_every_us;
    enum { CLIENT_SENDS, CLIENT_LEAVES, CLIENT_GONE } client;
} settling;

static size_t group_at(size_t number)
{
    return number == settling.plan->groups ? SIM_METADATA : number;
}

static unsigned any_id(void)
{
    return (unsigned)sim_between(SIM_LOAD, 1, settling.plan->nodes);
}

/* ---- The client ---- */

static void record_pin(struct raftmq_client *client, size_t number)
{
    char node[16];
    (void)snprintf(node, sizeof node, "%u", settling.pins[number]);
    const struct raftmq_property fields[] = {
        {"action", "pin-leader"}, {"group", sim_group_name(group_at(number))}, {"node", node}};
    struct raftmq_response *response =
        story_invoke(client, any_id(), 0, REQUEST_RAFTMQ_CLUSTER_CHANGE, fields, 3);
    if (response != NULL && response->code == RESPONSE_SUCCESS) {
        settling.pins[number] = 0;
    }
    raftmq_response_free(response);
}

static void client_main(void *argument)
{
    (void)argument;
    struct raftmq_client *client = story_client_new();
    for (; settling.client == CLIENT_SENDS; sim_sleep(settling.send_every_us)) {
        for (size_t i = 0; i <= settling.plan->groups; i++) {
            if (settling.pins[i] != 0) {
                record_pin(client, i);
            }
            // Only the victim gets large messages, so that it looks healthy while it follows.
            int leader = i < settling.plan->groups ? sim_group_leader(i) : -1;
            if (leader >= 0) {
                (void)story_send_padded(client, (unsigned)leader + 1, i, 0,
                                        (size_t)leader == settling.victim ? PACKET_MAX : 0);
            }
        }
    }
    raftmq_client_close(client);
    sim_process_die(SIM_EXIT);
}

static void on_client_death(void *context, enum sim_death death)
{
    (void)context;
    ASSERT(death == SIM_EXIT);
    settling.client = CLIENT_GONE;
}

static bool client_gone(void)
{
    return settling.client == CLIENT_GONE;
}

/* ---- Faults ---- */

/* Brings the world into the state that the fault has now. */
static void impose(enum fault fault, uint64_t drains)
{
    size_t victim = settling.victim;
    struct sim_host *host = sim_node_host(victim);
    bool bout = sim_now_us() % BOUT_PERIOD_US < BOUT_US;
    bool isolated = (fault == LINKS_FLAP && bout) ||
                    (fault == FAILS_AS_LEADER && sim_group_leader(0) == (int)victim);
    story_power((unsigned)victim + 1, fault != DOWN && (fault != CRASHES || !bout));
    if (fault == FREEZES && bout && host->process != NULL) {
        sim_process_pause(host->process, sim_now_us() + LOOK_US + LOOK_US);
    }
    host->disk_faults.hangs = fault == DISK_HANGS || (fault == DISK_STALLS && bout);
    host->disk_faults.sync_us = fault == DISK_CRAWLS ? CRAWL_US : settling.plan->sync_us;
    for (size_t i = 0; i < sim_node_count(); i++) {
        bool cut = isolated || (fault == ONE_LINK_CUT && i == (victim + 1) % sim_node_count());
        if (i != victim) {
            struct sim_disk_faults *disk = &sim_node_host(i)->disk_faults;
            disk->foreign = fault == OTHERS_CROWDED ? disk->size / 100 * CROWDED_PERCENT : 0;
            sim_network_cut(host, sim_node_host(i), cut || fault == MUTE);
            sim_network_cut(sim_node_host(i), host, cut || fault == DEAF);
            sim_network_limit(host, sim_node_host(i), fault == SMALL_PACKETS ? PACKET_MAX : 0);
        }
        for (size_t number = 0; number <= settling.plan->groups; number++) {
            sim_node_drain(i, group_at(number), (drains >> i & 1) != 0);
        }
    }
}

/* ---- Checks ---- */

/* Returns whether each group has the same leader and term as at the last call. */
static bool count_elections(void)
{
    bool quiet = true;
    for (size_t i = 0; i <= settling.plan->groups; i++) {
        struct replica_view view;
        int leader = sim_group_leader(group_at(i));
        if (leader < 0 || !sim_node_view((size_t)leader, group_at(i), &view)) {
            quiet = false;
        } else if (view.state.term > settling.terms[i]) {
            settling.elections[i] += settling.terms[i] != 0;
            settling.terms[i] = view.state.term;
            quiet = false;
        }
        if (settling.elections[i] > (uint64_t)ELECTIONS_PER_NODE * settling.plan->nodes) {
            sim_violation("elections stop",
                          "%s keeps electing under fault %d of node %zu, drains %#" PRIx64,
                          sim_group_name(group_at(i)), (int)settling.fault, settling.victim + 1,
                          settling.drains);
        }
    }
    return quiet;
}

static void await_quiet(void)
{
    uint64_t deadline_us = sim_now_us() + SETTLE_MAX_US;
    for (uint64_t since_us = sim_now_us(); sim_now_us() < since_us + QUIET_US;) {
        since_us = count_elections() ? since_us : sim_now_us();
        if (since_us > deadline_us) {
            sim_violation("elections stop", "leadership never settles under fault %d of node %zu",
                          (int)settling.fault, settling.victim + 1);
        }
        impose(settling.fault, settling.drains);
        story_pass(LOOK_US);
    }
}

static bool has_willing_member(size_t group)
{
    for (size_t i = 0; i < sim_node_count(); i++) {
        if (i != settling.victim && (settling.drains >> i & 1) == 0 &&
            sim_node_broker(i, group) != NULL) {
            return true;
        }
    }
    return false;
}

/* A drain must work whenever a member is neither drained nor touched by the fault. */
static void check_drains(void)
{
    if (settling.fault == ONE_LINK_CUT || settling.fault == OTHERS_CROWDED) {
        return;
    }
    for (size_t i = 0; i <= settling.plan->groups; i++) {
        int leader = sim_group_leader(group_at(i));
        if (leader >= 0 && (settling.drains >> leader & 1) != 0 &&
            has_willing_member(group_at(i))) {
            sim_violation("drains", "node %d still leads %s under fault %d", leader + 1,
                          sim_group_name(group_at(i)), (int)settling.fault);
        }
    }
}

static bool leaders_are_intended(void)
{
    for (size_t i = 0; i <= settling.plan->groups; i++) {
        int leader = sim_group_leader(group_at(i));
        const struct broker *broker =
            leader < 0 ? NULL : sim_node_broker((size_t)leader, group_at(i));
        if (broker == NULL) {
            return false;
        }
        sim_process_switch(sim_node_host((size_t)leader)->process);
        uint64_t intended = broker->ports->members.preferred(broker->ports->members.context);
        sim_process_switch(NULL);
        if (intended != 0 && intended != broker->self->id) {
            return false;
        }
    }
    return true;
}

static void await_return(uint64_t most_us, const char *after)
{
    for (uint64_t end_us = sim_now_us() + most_us; !leaders_are_intended(); story_pass(LOOK_US)) {
        if (sim_now_us() > end_us) {
            sim_violation("leadership returns", "not after %s", after);
        }
    }
}

/* One crash and any number of clean restarts must not begin a probation. */
static void check_restarts(void)
{
    for (unsigned i = 0; i <= RESTARTS; i++) {
        if (i == 0) {
            story_power((unsigned)settling.victim + 1, false);
        } else {
            sim_node_stop(settling.victim);
        }
        story_pass(BOUT_US);
        story_power((unsigned)settling.victim + 1, true);
        await_return(RETURN_MAX_US, i == 0 ? "one crash" : "a clean restart");
        story_pass(SIM_SECOND);
    }
}

uint64_t sim_settling_run(const struct sim_plan *plan, uint64_t seed)
{
    memset(&settling, 0, sizeof settling);
    settling.plan = plan;
    settling.fault = (enum fault)(seed % FAULTS);
    // At the slower pace, groups doze between sends.
    settling.send_every_us = sim_one_in(SIM_FAULT, 3) ? 5 * SIM_SECOND : 500 * SIM_MS;
    sim_process_start(sim_host_new("shop", STORY_CLIENT_ADDRESS), client_main, NULL,
                      on_client_death, NULL);
    story_pass(BOUT_PERIOD_US);
    await_return(RETURN_MAX_US, "the start");
    settling.victim = (size_t)sim_group_leader(0);
    if (settling.fault == NO_FAULT) {
        check_restarts();
    }
    // Every third round of seeds has the bare faults.
    if (seed / FAULTS % 3 != 0) {
        settling.drains = sim_draw(SIM_FAULT, UINT64_C(1) << plan->nodes);
        for (size_t i = 0; i <= plan->groups; i++) {
            settling.pins[i] = sim_one_in(SIM_FAULT, 2) ? any_id() : 0;
        }
    }
    await_quiet();
    check_drains();
    impose(NO_FAULT, 0);
    await_return((plan->probation_ms * SIM_MS) + QUIET_US, "the fault");
    settling.client = CLIENT_LEAVES;
    story_await(client_gone, "the client");
    uint64_t elections = 0;
    for (size_t i = 0; i <= plan->groups; i++) {
        elections += settling.elections[i];
    }
    return elections;
}
