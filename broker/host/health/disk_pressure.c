#include "broker/host/group_internal.h"
#include "broker/host/storage/tree.h"

#include <inttypes.h>

enum {
    /* The wait after deleting replaced files; longer than the period at which the disk is
     * measured. */
    SETTLE_MS = 1100,
    /* A leader with a full disk waits this long before it steps down. Equal disks fill up together,
     * and the other members need time to report that. */
    LEADER_GRACE_MS = 3000,
    /* How long a disconnected member still counts as having space. Declining leadership reconnects
     * the links, and if that hid the others' space, the replica would stop declining and reconnect
     * again, forever. */
    RECONNECT_GRACE_MS = 3000,
};

static void purge(uv_work_t *work)
{
    struct group_host *host = work->data;
    const struct settings *settings = host->settings;
    char path[GROUP_PATH_SIZE];
    host->pressure.had_files = false;
    for (size_t at = 0; at < host->pressure.groups.size;) {
        const char *name = (const char *)host->pressure.groups.data + at;
        at += strlen(name) + 1;
        snprintf(path, sizeof path, "%s/%s/damaged", settings->store_path.text, name);
        host->pressure.had_files |= tree_exists(path);
    }
    group_data_path(&host->data, "damaged", path);
    if (host->pressure.may_purge && tree_exists(path)) {
        enum status status = tree_remove(path);
        log_warn(&host->log, "deleting replaced files to free disk space", "directory=%s result=%s",
                 path, status_name(status));
    }
}

static void after_purge(uv_work_t *work, int status)
{
    struct group_host *host = work->data;
    struct disk_pressure *pressure = &host->pressure;
    (void)status; // Work is never canceled.
    buf_close(&pressure->groups);
    pressure->state = pressure->had_files ? PRESSURE_SETTLING : PRESSURE_CONFIRMED;
    pressure->due_ms = clock_monotonic_ms(clock_system()) + SETTLE_MS;
}

static void start_purge(struct group_host *host)
{
    struct disk_pressure *pressure = &host->pressure;
    struct replica_view view;
    // Quarantined files are deleted only for lack of space, and by one job at a time.
    ASSERT((pressure->over_ratio || host->disk.low) && pressure->state != PRESSURE_PURGING);
    replica_host_glance(host->replica, &view);
    // Delete replaced files only once the replica has recovered. Until then they may hold the
    // last copy of an entry.
    pressure->may_purge = !view.abstaining && view.state.leader_id != 0;
    for (size_t i = 0; i < host->view->plan.count; i++) {
        const struct planned_replica *replica = &host->view->plan.replicas[i];
        // Do not wait for the metadata group to delete its replaced files: they are small, and
        // it may be down for long.
        if (replica->problem[0] == '\0' && !replica->group.metadata) {
            const struct name *name = &replica->group.name;
            buf_put_slice(&pressure->groups, slice_of(name->text, name->size + 1U));
        }
    }
    pressure->state = PRESSURE_PURGING;
    pressure->work.data = host;
    loop_work(&host->loop, host->seat, WORK_ORDINARY, &pressure->work, purge, after_purge);
}

static void measure(struct group_host *host, uint64_t now)
{
    uint64_t ratio = live_disk_ratio_forced(&host->broker.live);
    bool over = ratio != 0 && host->disk.total != 0 &&
                host->disk.total - host->disk.available >= host->disk.total / 100 * ratio;
    if (over && !host->pressure.over_ratio) {
        host->pressure.since_ms = now;
        log_warn(&host->log, "disk usage is over diskSpaceCleanForciblyRatio",
                 "available=%" PRIu64 " total=%" PRIu64 "; free some space or lower logSizeMax",
                 host->disk.available, host->disk.total);
    }
    host->pressure.over_ratio = over;
}

/* Compares the voters' disks, to decide whether to decline leadership or allow early deletion. A
 * disconnected member counts neither as full nor as having space. */
static void compare_members(struct group_host *host, uint64_t now)
{
    struct disk_pressure *pressure = &host->pressure;
    struct replica_view view;
    size_t voters = 0;
    size_t full = 0;
    size_t spacious = 0;
    size_t away = 0;
    replica_host_view(host->replica, &view);
    for (size_t i = 0; i < view.member_count; i++) {
        const struct replica_member_view *member = &view.members[i];
        if (member->role == REPLICA_MEMBER_VOTER) {
            bool self = member->id == host->settings->node_id;
            voters++;
            full += member->connected && member->short_of_space;
            spacious += member->connected && !member->short_of_space && !self;
            away += !member->connected;
        }
    }
    if (spacious > 0) {
        pressure->space_until_ms = now + RECONNECT_GRACE_MS;
    }
    bool space = spacious > 0 || (away > 0 && now < pressure->space_until_ms);
    bool grace = broker_leads(&host->broker) && now - pressure->since_ms < LEADER_GRACE_MS;
    pressure->declines = space && !grace;
    pressure->group_full = pressure->state == PRESSURE_CONFIRMED && !space && full > voters / 2;
}

void disk_pressure_tick(struct group_host *host, uint64_t now)
{
    struct disk_pressure *pressure = &host->pressure;
    measure(host, now);
    if (!pressure->over_ratio && !host->disk.low) {
        pressure->state = pressure->state == PRESSURE_PURGING ? PRESSURE_PURGING : PRESSURE_NONE;
    } else if (pressure->state == PRESSURE_NONE ||
               (pressure->state == PRESSURE_SETTLING && now >= pressure->due_ms)) {
        start_purge(host);
    }
    replica_host_report_space(host->replica,
                              pressure->over_ratio && pressure->state == PRESSURE_CONFIRMED);
    pressure->declines = pressure->group_full = false;
    if (pressure->over_ratio) {
        compare_members(host, now);
    }
}
