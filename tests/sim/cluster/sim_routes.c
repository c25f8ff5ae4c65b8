#include "tests/sim/cluster/sim_routes.h"

#include "common/remoting/codes.h"
#include "tests/sim/cluster/sim_keys.h"
#include "tests/sim/cluster/sim_nodes.h"
#include "tests/sim/cluster/sim_story.h"
#include "tests/sim/os/sim_socket.h"
#include "tests/sim/os/sim_thread.h"

#include <stdio.h>

enum { HOME, AWAY, GROUPS }; /* Each has its own nodes, and the record is on those of the first. */
enum {
    REPLICAS = 3,
    NODES = GROUPS * REPLICAS,
    EPISODES = 3,
    LAPSE_US = 20 * SIM_SECOND, /* Longer than a lease and a scan. */
    PROMPT_US = 20 * SIM_SECOND,
};

static const char *const topics[] = {"plain", "ordered"};

static struct {
    int32_t queues; /* Of each topic in each group. */
    bool commanding;
} routes;

void sim_routes_draw(struct sim_plan *plan)
{
    sim_plan_draw_names(plan);
    plan->routes = true;
}

/* --- The operator ----------------------------------------------------------------------------- */

static void write_topic(struct raftmq_client *client, size_t group, size_t topic)
{
    char queues[16];
    snprintf(queues, sizeof queues, "%d", routes.queues);
    const struct raftmq_property fields[] = {{"topic", topics[topic]},
                                             {"defaultTopic", "TBW102"},
                                             {"readQueueNums", queues},
                                             {"perm", "6"},
                                             {"writeQueueNums", queues},
                                             {"topicFilterType", "SINGLE_TAG"},
                                             {"order", topic == 0 ? "false" : "true"}};
    for (bool done = false; !done; sim_sleep(20 * SIM_MS)) {
        unsigned id = (unsigned)(1 + (group * REPLICAS) + sim_draw(SIM_LOAD, REPLICAS));
        struct raftmq_response *response =
            story_invoke(client, id, group, REQUEST_UPDATE_AND_CREATE_TOPIC, fields,
                         sizeof fields / sizeof *fields);
        done = response != NULL && response->code == RESPONSE_SUCCESS;
        raftmq_response_free(response);
    }
}

static void operator_main(void *argument)
{
    (void)argument;
    struct raftmq_client *client = story_client_new();
    for (size_t group = 0; group < GROUPS; group++) {
        write_topic(client, group, 0);
        write_topic(client, group, 1);
    }
    raftmq_client_close(client);
    sim_process_die(SIM_EXIT);
}

static void on_operator_death(void *context, enum sim_death death)
{
    (void)context;
    ASSERT(death == SIM_EXIT);
    routes.commanding = false;
}

static bool is_commanded(void)
{
    return !routes.commanding;
}

static void add_queues(void)
{
    routes.queues++;
    routes.commanding = true;
    sim_process_start(sim_host_find(STORY_CLIENT_ADDRESS), operator_main, NULL, on_operator_death,
                      NULL);
    story_await(is_commanded, "the operator");
}

/* --- Steps ------------------------------------------------------------------------------------ */

/* Until the first nameserver's routes have the queues of that many groups. */
static void expect(int32_t plain, int32_t ordered)
{
    uint64_t end_us = sim_now_us() + PROMPT_US;
    for (;; story_pass(50 * SIM_MS)) {
        int32_t given[] = {sim_keys_queues(0, topics[0]), sim_keys_queues(0, topics[1])};
        if (given[0] == plain * routes.queues && given[1] == ordered * routes.queues) {
            return;
        }
        if (sim_now_us() > end_us) {
            sim_violation("routes", "routes have %d and %d queues, and not %d and %d", given[0],
                          given[1], plain * routes.queues, ordered * routes.queues);
        }
    }
}

/* Between the first nameserver and a node, in one direction or in both. */
static void cut(size_t node)
{
    uint64_t way = sim_draw(SIM_FAULT, 3);
    sim_network_cut(sim_nameserver_host(0), sim_node_host(node), way != 0);
    sim_network_cut(sim_node_host(node), sim_nameserver_host(0), way != 1);
}

static void restart_nameserver(void)
{
    sim_process_kill(sim_nameserver_host(0)->process, SIM_POWER_CUT);
    story_pass(SIM_MS);
}

static void power(size_t first, size_t end, bool on)
{
    for (size_t node = first; node < end; node++) {
        story_power((unsigned)node + 1, on);
    }
}

static bool is_led(void)
{
    return sim_group_leader(HOME) >= 0 && sim_group_leader(AWAY) >= 0;
}

static void heal(void)
{
    for (size_t node = 0; node < NODES; node++) {
        sim_network_cut(sim_nameserver_host(0), sim_node_host(node), false);
        sim_network_cut(sim_node_host(node), sim_nameserver_host(0), false);
    }
    power(0, NODES, true);
    story_pass(LAPSE_US);
    story_await(is_led, "leaders");
    expect(GROUPS, GROUPS);
}

/* --- Episodes --------------------------------------------------------------------------------- */

static void a_host_loses_its_peers(void)
{
    size_t beside = (size_t)sim_draw(SIM_FAULT, NODES);
    story_impose(beside, STORY_ISOLATE, true, 0);
    for (size_t node = 0; node < NODES; node++) {
        if (node != beside) {
            cut(node);
        }
    }
    story_pass(2 * LAPSE_US);
    expect(GROUPS, GROUPS);
    story_impose(beside, STORY_ISOLATE, false, 0);
}

static void it_restarts_without_a_link_to_a_leader(void)
{
    cut((size_t)sim_group_leader(AWAY));
    if (sim_one_in(SIM_FAULT, 2)) {
        cut((size_t)sim_group_leader(HOME));
    }
    restart_nameserver();
    expect(GROUPS, GROUPS);
}

static void a_group_starts_without_a_leader(void)
{
    power(0, NODES, false);
    restart_nameserver();
    power(0, REPLICAS + 1, true);
    expect(GROUPS, GROUPS);
}

static void all_brokers_restart(void)
{
    power(0, NODES, false);
    story_pass(sim_draw(SIM_FAULT, LAPSE_US));
    power(0, REPLICAS, true);
    story_pass(sim_draw(SIM_FAULT, 1500 * SIM_MS));
}

static void only_the_nameserver_loses_a_group(void)
{
    for (size_t node = REPLICAS; node < NODES; node++) {
        cut(node);
    }
    story_pass(sim_draw(SIM_FAULT, LAPSE_US));
    add_queues();
    expect(GROUPS, GROUPS);
    restart_nameserver();
    expect(GROUPS, GROUPS);
}

static void the_nameserver_freezes(void)
{
    sim_process_pause(sim_nameserver_host(0)->process, sim_now_us() + LAPSE_US);
    story_pass(LAPSE_US);
}

static void a_group_dies(void)
{
    size_t first = REPLICAS * (size_t)sim_draw(SIM_FAULT, GROUPS); // The record may die with it.
    power(first, first + REPLICAS, false);
    expect(1, GROUPS);
    restart_nameserver();
    expect(1, GROUPS);
}

uint64_t sim_routes_run(uint64_t seed)
{
    static void (*const episodes[])(void) = {a_host_loses_its_peers,
                                             it_restarts_without_a_link_to_a_leader,
                                             a_group_starts_without_a_leader,
                                             all_brokers_restart,
                                             only_the_nameserver_loses_a_group,
                                             the_nameserver_freezes,
                                             a_group_dies};
    const size_t count = sizeof episodes / sizeof episodes[0];
    routes.queues = 0;
    sim_host_new("shop", STORY_CLIENT_ADDRESS);
    add_queues();
    heal();
    for (size_t i = 0; i < EPISODES; i++) {
        episodes[i == 0 ? seed % count : sim_draw(SIM_FAULT, count)]();
        heal();
    }
    return EPISODES;
}
