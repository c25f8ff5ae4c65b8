/* A replica that lacks what the leader's log no longer has closes, gets a copy of another member's
 * data, and opens again.
 *
 * If nobody gives one it goes on with what it has; the part that came is gone on with at the next
 * try, or removed once it is of no use. */
#include "broker/host/group_internal.h"

#include "broker/host/storage/group_removal.h"
#include "broker/host/storage/tree.h"
#include "common/base/limits.h"

#include <inttypes.h>

enum {
    /* After a copy that found no room: the next one takes the replica out of service again. */
    COPY_REST_MS = LIMITS_PICK(600, 5) * 1000,
    /* After one that nobody gave: time to vote, and to supply entries for repairs. */
    COPY_BACKOFF_MS = 3000,
};

void group_remember_for_copy(struct group_host *host)
{
    struct replica_view view;
    (void)group_can_copy(host); // Who votes, too.
    replica_host_view(host->replica, &view);
    host->data.repaired.frames += view.repaired.frames;
    host->data.repaired.bytes += view.repaired.bytes;
    host->resync.wanted = (struct group_copy){
        .state = replica_host_vote(host->replica),
        .reach = view.behind,
    };
    for (size_t i = 0; i < view.member_count; i++) {
        if (view.members[i].id != host->settings->node_id) {
            struct replica_voter *server =
                &host->resync.wanted.servers[host->resync.wanted.server_count++];
            server->id = view.members[i].id;
            replica_address_format(view.members[i].raft_host, server->address);
        }
    }
}

bool group_wants_copy(const struct group_host *host, uint64_t now)
{
    struct replica_view view;
    if (now < host->resync.due_ms) {
        return false;
    }
    replica_host_glance(host->replica, &view);
    return view.behind != 0;
}

enum status group_get_copy(struct group_host *host)
{
    if (host->recovery == RECOVERY_ALONE) {
        return group_data_recover_alone(&host->data);
    }
    if (host->recovery == RECOVERY_SUPERSEDED) {
        host->thread.opened = false; // The steward restarts it if it waits for the wrong members.
        enum status status = group_quarantine(host->settings, &host->group->name, &host->log);
        return status == STATUS_DISK_FULL ? STATUS_IO : status; // It must not open again.
    }
    if (host->recovery == RECOVERY_REPLACE) {
        return group_data_replace(&host->data);
    }
    // A corrupt store is condemned: opening it quarantines it.
    if (host->resync.wanted.reach == 0) {
        return STATUS_OK; // It lacks nothing any more.
    }
    enum status status = group_data_copy(&host->data, &host->resync.wanted);
    if (status == STATUS_DISK_FULL) {
        host->resync.due_ms = clock_monotonic_ms(clock_system()) + COPY_REST_MS;
        log_error(&host->log, "no space for a resync",
                  "directory=%s; free disk space; the replica keeps its data and retries after a "
                  "restart or in %d s",
                  host->directory, COPY_REST_MS / 1000);
        return STATUS_OK;
    }
    if (status != STATUS_TIMED_OUT) {
        return status;
    }
    host->resync.due_ms = clock_monotonic_ms(clock_system()) + COPY_BACKOFF_MS;
    log_warn(&host->log, "no member can serve a resync, continuing on the old data",
             "entry=%" PRIu64 "; it can still vote, and a leader may have it",
             host->resync.wanted.reach);
    return STATUS_OK;
}

/* ---- What is left of one ---- */

void group_look_for_copy(struct group_host *host)
{
    char path[GROUP_PATH_SIZE];
    group_data_path(&host->data, "copy", path);
    host->resync.leftover = tree_exists(path);
    host->resync.opened_index = machine_applied_index(host->machine);
}

static void remove_copy(uv_work_t *work)
{
    struct group_host *host = work->data;
    char path[GROUP_PATH_SIZE];
    group_data_path(&host->data, "copy", path);
    enum status status = tree_remove(path);
    if (status != STATUS_OK) {
        log_warn(&host->log, "cannot remove an unfinished resync", "directory=%s: %s", path,
                 status_text(status));
    }
}

static void on_copy_removed(uv_work_t *work, int status)
{
    (void)work;
    (void)status;
}

void group_look_at_copy(struct group_host *host)
{
    // What was committed since it opened fitted to the end of its log: it lacks nothing.
    if (!host->resync.leftover || group_wants_copy(host, UINT64_MAX) ||
        machine_applied_index(host->machine) == host->resync.opened_index) {
        return;
    }
    host->resync.leftover = false;
    host->resync.removal.data = host;
    loop_work(&host->loop, host->seat, WORK_ORDINARY, &host->resync.removal, remove_copy,
              on_copy_removed);
}
