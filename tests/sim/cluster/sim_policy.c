/* The ledger shows that only a CUT deletes messages; here each CUT must be justified at the moment
 * it is proposed. */
#include "tests/sim/cluster/sim_policy.h"

#include "broker/host/group_internal.h"
#include "broker/machine/feature.h"
#include "tests/sim/cluster/sim_nodes.h"
#include "tests/sim/os/sim_process.h"

#include <inttypes.h>
#include <stdlib.h>

#define PROMISE "deleted only by policy"

void __real_retention_tick(struct retention *retention);
void __wrap_retention_tick(struct retention *retention);
void __real_entry_put_cut(struct buf *entry, const struct operation_cut *cut);
void __wrap_entry_put_cut(struct buf *entry, const struct operation_cut *cut);
void __real_entry_finish(struct buf *entry, uint64_t time_ms);
void __wrap_entry_finish(struct buf *entry, uint64_t time_ms);

enum {
    AHEAD_MAX_MS = CLOCK_TOLERANCE_MS + 100, /* Right clocks differ a little, too. */
    AGE_SLACK_MS = 5000,                     /* Reports are delayed, and entries stamped by them. */
    CUT_SEGMENTS_MAX = 64, /* A longer cut is made in steps, of which only the last must free. */
};

/* When in true time a leader gave an entry some time. */
struct stamp {
    uint64_t log_ms;
    uint64_t true_ms;
};

static struct broker *deciding;
static struct {
    const struct sim_host *wrong; /* The first node whose clock was. */
    bool several_wrong;
    struct stamp *stamps;
    size_t count;
    size_t capacity;
} policy;

void policy_open(void)
{
    memset(&policy, 0, sizeof policy);
}

void policy_close(void)
{
    free(policy.stamps);
}

void policy_note_wrong_clock(const struct sim_host *host)
{
    for (size_t i = 0; i < sim_node_count(); i++) {
        if (sim_node_host(i) == host) {
            policy.wrong = policy.wrong == NULL ? host : policy.wrong;
            policy.several_wrong |= policy.wrong != host || host->clock.rate_ppm != 1000000;
        }
    }
}

static uint64_t true_ms(void)
{
    return sim_true_wall_us() / SIM_MS;
}

/* Delays, expiry, leases, pops and remembered outcomes all go by this time. */
void __wrap_entry_finish(struct buf *entry, uint64_t time_ms)
{
    if (!policy.several_wrong && time_ms > true_ms() + AHEAD_MAX_MS) {
        sim_violation("true time", "%s stamps an entry %" PRIu64 " ms ahead",
                      sim_process_current()->host->name, time_ms - true_ms());
    }
    if (policy.count == policy.capacity) {
        struct sim_owner *owner = sim_memory_use(NULL);
        policy.capacity = 2 * policy.capacity + 1024;
        policy.stamps = mem_realloc(policy.stamps, policy.capacity * sizeof *policy.stamps);
        sim_memory_use(owner);
    }
    policy.stamps[policy.count++] = (struct stamp){time_ms, true_ms()};
    __real_entry_finish(entry, time_ms);
}

/* At most: an entry may have got its time from an earlier one. */
static uint64_t true_age_ms(uint64_t log_ms)
{
    for (size_t i = 0; i < policy.count; i++) {
        if (policy.stamps[i].log_ms == log_ms) {
            return true_ms() - policy.stamps[i].true_ms;
        }
    }
    return true_ms() - log_ms;
}

void __wrap_retention_tick(struct retention *retention)
{
    deciding = retention->broker;
    __real_retention_tick(retention);
    deciding = NULL;
}

static bool is_old(uint64_t number)
{
    uint64_t kept_ms = deciding->settings->retention_ms;
    struct machine_segment segment;
    ASSERT(machine_segment_find(deciding->machine, number, &segment));
    if (kept_ms == 0) {
        return false;
    }
    return policy.several_wrong ? segment.last_ms + kept_ms <= broker_now_ms(deciding)
                                : true_age_ms(segment.last_ms) + AGE_SLACK_MS >= kept_ms;
}

static bool is_beyond_size(uint64_t number)
{
    uint64_t size_max = deciding->settings->log_size_max;
    uint64_t size = (machine_segment_newest(deciding->machine) + 1 - number) * SEGMENT_SIZE;
    return size_max != 0 && size > size_max;
}

/* A cut that deletes for the sake of space must free some, and could not do with less. */
static void check_frees(const struct operation_cut *cut)
{
    const struct machine *machine = deciding->machine;
    struct machine_cut done = machine_cut_done(machine);
    struct machine_cut plan = machine_cut_reach(machine, cut->position);
    uint64_t segments = (plan.position - done.position) / SEGMENT_SIZE;
    if (segments == 0 || segments == CUT_SEGMENTS_MAX || is_old(plan.position / SEGMENT_SIZE - 1)) {
        return;
    }
    if (machine_cut_reach(machine, plan.position - SEGMENT_SIZE).log_first == plan.log_first) {
        sim_violation(PROMISE, "deleting segment %" PRIu64 " of %s frees nothing",
                      plan.position / SEGMENT_SIZE - 1, deciding->group->name.text);
    }
}

/* By what the disks reported, not by what the members said. A partition or a pause can make the
 * leader's knowledge as old as it likes, so any time in the past counts. */
static bool majority_was_full(void)
{
    struct replica_view view;
    size_t voters = 0;
    size_t full = 0;
    replica_host_view(CONTAINER_OF(deciding, struct group_host, broker)->replica, &view);
    for (size_t i = 0; i < view.member_count; i++) {
        if (view.members[i].role == REPLICA_MEMBER_VOTER) {
            voters++;
            full += sim_node_host(view.members[i].id - 1)->disk_faults.peak_percent >=
                    deciding->settings->disk_ratio_forced;
        }
    }
    return full > voters / 2;
}

void __wrap_entry_put_cut(struct buf *entry, const struct operation_cut *cut)
{
    if (deciding == NULL) {
        sim_violation(PROMISE, "something other than retention proposes a CUT");
    }
    const char *group = deciding->group->name.text;
    uint64_t end = cut->position / SEGMENT_SIZE;
    for (uint64_t at = machine_cut_done(deciding->machine).position / SEGMENT_SIZE; at < end;
         at++) {
        if (is_old(at) || is_beyond_size(at)) {
            continue;
        }
        if (!majority_was_full()) {
            sim_violation(PROMISE,
                          "segment %" PRIu64 " of %s goes early, but most disks have space", at,
                          group);
        }
        if (end - at > cut->early_segments &&
            machine_feature_level(deciding->machine) >= FEATURE_LEVEL_2) {
            sim_violation(PROMISE, "segment %" PRIu64 " of %s goes early uncounted", at, group);
        }
    }
    check_frees(cut);
    __real_entry_put_cut(entry, cut);
}
