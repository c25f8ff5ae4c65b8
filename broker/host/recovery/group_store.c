/* The state machine and its store: opened, closed, and built again when the store is damaged.
 *
 * A start finds damage of what it loads. What is found later (a pull reads it, RocksDB compacts it,
 * a member wants a copy) closes the group, and its opening sets the store aside. */
#include "broker/core/metadata/setting_changes.h"
#include "broker/host/group_internal.h"
#include "broker/machine/paged/paged.h"

enum {
    /* Between two times that the store is built again: at first, and at most. */
    REBUILD_REST_MS = 1000,
    REBUILD_REST_MAX_MS = 60 * 60 * 1000,
};

static size_t other_voters(const struct group_host *host)
{
    struct replica_view view;
    size_t count = 0;
    replica_host_view(host->replica, &view);
    for (size_t i = 0; i < view.member_count; i++) {
        count += view.members[i].role == REPLICA_MEMBER_VOTER &&
                 view.members[i].id != host->settings->node_id;
    }
    return count;
}

bool group_can_copy(struct group_host *host)
{
    if (host->replica != NULL) {
        host->data.others = other_voters(host);
    }
    return host->data.others >= 2;
}

/* The replica cannot go on with this store. */
static bool is_unusable(const struct group_host *host)
{
    return checkpointer_ended(&host->checkpointer) || host->apply_gate.state == GATE_FAILED;
}

static bool may_rebuild(struct group_host *host)
{
    return group_can_copy(host) && clock_monotonic_ms(clock_system()) >= host->rebuild.due_ms;
}

enum status group_open_store(struct group_host *host)
{
    char path[GROUP_PATH_SIZE];
    char *error = NULL;
    group_data_path(&host->data, "store", path);
    enum status status = kv_open_rocksdb(path, host->group->store_cache_size, &host->kv, &error);
    if (status != STATUS_OK) {
        return group_data_fail(&host->data, "cannot open the state machine's store", status, error);
    }
    kv_set_pacer(host->kv, host->data.pacer);
    const struct machine_events events = broker_machine_events(&host->broker);
    status = machine_open(host->kv, &events, &host->machine, &error);
    if (status != STATUS_OK) {
        return group_data_fail(&host->data, "cannot load the state machine", status, error);
    }
    paged_set_cache_size(host->machine, host->group->paged_cache_size);
    host->rebuild.postponed = false;
    host->data.store_log_first = machine_cut_done(host->machine).log_first;
    if (may_rebuild(host)) {
        kv_set_replaceable(host->kv); // Should a CUT not be able to go on, the next start can.
    }
    host->broker.machine = host->machine;
    setting_changes_follow(&host->broker);
    host->store_source.kv = host->kv;
    host->store_source.written_index = &host->checkpointer.written_index;
    host->apply_gate = (struct apply_gate){};
    host->pressure = (struct disk_pressure){};
    store_scrub_open(host);
    return STATUS_OK;
}

void group_close_store(struct group_host *host)
{
    if (host->machine != NULL) {
        store_scrub_close(host);
        apply_gate_close(&host->apply_gate);
        machine_close(host->machine);
        host->machine = host->broker.machine = NULL;
    }
    if (host->kv != NULL) {
        kv_close(host->kv);
        host->kv = NULL;
    }
}

/* Should the store be found damaged again and again, it is not the disk's fault, and to build it is
 * no remedy: then it is tried ever less often. */
static void rebuild(struct group_host *host, uint64_t now)
{
    bool rested = now >= host->rebuild.due_ms + REBUILD_REST_MAX_MS;
    host->rebuild.count = rested ? 0 : host->rebuild.count;
    uint64_t rest = (uint64_t)REBUILD_REST_MS << host->rebuild.count;
    host->rebuild.due_ms = now + (rest < REBUILD_REST_MAX_MS ? rest : REBUILD_REST_MAX_MS);
    host->rebuild.count += rest < REBUILD_REST_MAX_MS;
    recovery_escalate(&host->recovery, RECOVERY_STORE_CORRUPT);
    log_error(&host->log, "the state machine's store is corrupt",
              "directory=%s; it is rebuilt from the log or fetched once the group can do without "
              "this replica",
              host->directory);
}

static void complain(struct group_host *host)
{
    static const char advice[] = "If the log was never trimmed, stop this node, remove the "
                                 "directory store and start it to rebuild the store";
    if (!group_can_copy(host) && is_unusable(host)) {
        FATAL("%s: the state machine's store is corrupt and cannot be used, and there is no "
              "majority to resync from. %s",
              host->log.name, advice);
    }
    if (!host->rebuild.postponed) {
        host->rebuild.postponed = true;
        log_error(&host->log, "the state machine's store is corrupt and still in use",
                  "directory=%s; %s", host->directory,
                  group_can_copy(host)
                      ? "it was rebuilt recently, and the next rebuild follows after a backoff"
                      : advice);
    }
}

void group_look_at_store(struct group_host *host, uint64_t now)
{
    if (host->recovery == RECOVERY_STORE_CORRUPT && !group_can_copy(host)) {
        recovery_move(&host->recovery,
                      RECOVERY_NONE); // The others were removed while it waited for them.
    }
    if (host->recovery == RECOVERY_NONE && checkpointer_needs_reopen(&host->checkpointer)) {
        log_info(&host->log, "reopening the store, which has lacked space", "%s", "");
        recovery_escalate(&host->recovery, RECOVERY_REOPEN);
    }
    if (!kv_damaged(host->kv) || host->recovery != RECOVERY_NONE) {
        return;
    }
    // Without checkpoints it cannot go on for long.
    bool must = is_unusable(host);
    if (may_rebuild(host) || (must && group_can_copy(host))) {
        rebuild(host, now);
    } else {
        complain(host);
    }
}
