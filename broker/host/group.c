#include "broker/features/backup/backup.h"
#include "broker/features/mirror/mirror.h"
#include "broker/host/group_internal.h"
#include "broker/host/node_view.h"
#include "broker/machine/hooks.h"

#include <inttypes.h>
#include <stdlib.h>

static void thread_main(void *argument);
static void start_thread(struct group_host *host, uv_thread_cb entry);
static void on_loop_ended(void *context);
static void on_stop(uv_async_t *async);
static void close_network(struct group_host *host);
static void on_clients_gone(struct group_host *host);

struct group_host *group_host_start(const struct group_start *start)
{
    const struct settings *settings = start->settings;
    const struct group_settings *group = start->group;
    struct group_host *host = mem_zalloc(sizeof *host);
    char name[64];
    host->settings = settings;
    host->own_group = *group;
    host->group = &host->own_group;
    host->board = start->board;
    host->signals = node_board_signals(start->board);
    host->machinery = start->machinery;
    host->thread.optional = start->optional;
    host->access.files = start->acl_files;
    group_monitor_init(host, start->feed);
    snprintf(name, sizeof name, "%s", group->name.text);
    log_init(&host->log, stderr, settings->log_level, name);
    host->log.rejections = host->signals->rejections;
    snprintf(host->directory, sizeof host->directory, "%s/%s", settings->store_path.text,
             group->name.text);
    int failed = uv_sem_init(&host->thread.started, 0);
    ASSERT(failed == 0);
    failed = uv_sem_init(&host->thread.finished, 0);
    ASSERT(failed == 0);
    failed = uv_mutex_init(&host->thread.stop_lock);
    ASSERT(failed == 0);
    failed = uv_loop_init(&host->loop);
    ASSERT(failed == 0);
    failed = uv_async_init(&host->loop, &host->thread.stop, on_stop);
    ASSERT(failed == 0);
    host->thread.stop.data = host;
    uv_unref((uv_handle_t *)&host->thread.stop); // The loop ends when all else is closed.
    host->seat = loop_seat_new(machinery_pool(host->machinery), &host->loop);
    host->budget = machinery_disk_budget(host->machinery, host->directory);
    loop_seat_set_budget(host->seat, host->budget);
    node_caller_init(&host->node_caller, machinery_calls(host->machinery), host->seat);
    start_thread(host, thread_main);
    return host;
}

enum status group_host_started(struct group_host *host)
{
    uv_sem_wait(&host->thread.started);
    return host->thread.start_status;
}

void group_host_reloaded(struct group_host *host, struct reload_report *report)
{
    overrides_report(&host->overrides, host->group->name.text, report);
    if (!overrides_has(&host->overrides, LIVE_LOG_LEVEL)) {
        host->log.level = host->settings->log_level;
    }
}

bool group_host_opened(const struct group_host *host)
{
    return host->thread.opened;
}

bool group_host_ended(const struct group_host *host)
{
    return host->thread.ended;
}

void group_host_stop(struct group_host *host)
{
    uv_mutex_lock(&host->thread.stop_lock);
    if (!host->thread.ended) {
        uv_async_send(&host->thread.stop);
    }
    uv_mutex_unlock(&host->thread.stop_lock);
}

enum status group_host_join(struct group_host *host)
{
    uv_sem_wait(&host->thread.finished);
    uv_thread_join(&host->thread.id);
    uv_sem_destroy(&host->thread.finished);
    enum status failure = host->thread.failure;
    uv_sem_destroy(&host->thread.started);
    uv_mutex_destroy(&host->thread.stop_lock);
    meters_close(&host->monitor.meters);
    node_view_release(host->view);
    free(host);
    return failure;
}

/* --- The thread --------------------------------------------------------------------------- */

/* Let group_host_started() return: with an error, or when it runs, or when it waits for others. */
static void tell_started(struct group_host *host, enum status status)
{
    host->thread.failure = status == STATUS_CANCELED ? STATUS_OK : status;
    if (!host->thread.start_told) {
        host->thread.start_told = true;
        host->thread.start_status = status;
        uv_sem_post(&host->thread.started);
    } else if (host->thread.failure != STATUS_OK && !host->thread.optional) {
        FATAL("%s: cannot continue (%s); correct what was logged above and start this node again",
              host->log.name, status_text(status));
    }
}

static void on_wait(void *context)
{
    tell_started(context, STATUS_OK);
}

static void init_data(struct group_host *host)
{
    host->data = (struct group_data){
        .loop = &host->loop,
        .log = &host->log,
        .tls = &host->tls.node,
        .client_tls = host->tls.accepted,
        .client_tls_only = host->tls.only,
        .pacer = disk_budget_pacer(host->budget),
        .settings = host->settings,
        .group = host->group,
        .directory = host->directory,
        .others = host->group->member_count - 1,
        .canceled = &host->stop_wanted,
        .on_wait = on_wait,
        .context = host,
    };
}

static void start_thread(struct group_host *host, uv_thread_cb entry)
{
    uv_mutex_lock(&host->thread.stop_lock);
    host->thread.former = host->thread.id;
    int error = uv_thread_create(&host->thread.id, entry, host);
    if (error != 0) {
        FATAL("cannot start a thread: %s; raise the limit on tasks", uv_strerror(error));
    }
    uv_mutex_unlock(&host->thread.stop_lock);
}

static void finish(struct group_host *host)
{
    uv_mutex_lock(&host->thread.stop_lock);
    host->thread.ended = true;
    uv_mutex_unlock(&host->thread.stop_lock);
    uv_close((uv_handle_t *)&host->thread.stop, NULL);
    uv_run(&host->loop, UV_RUN_DEFAULT);
    archive_lanes_free(host->archive);
    loop_seat_free(host->seat);
    uv_run(&host->loop, UV_RUN_DEFAULT);
    group_tls_close(&host->tls);
    group_access_close(host);
    int failed = uv_loop_close(&host->loop);
    ASSERT(failed == 0);
    uv_sem_post(&host->thread.finished);
}

/* Afterwards the group is no longer this thread's. */
static void open_and_run(struct group_host *host)
{
    group_follow_view(host, false);
    enum status status = group_open(host);
    host->thread.opened = host->thread.opened || status == STATUS_OK;
    tell_started(host, status);
    if (status != STATUS_OK) {
        finish(host);
        return;
    }
    stopping_move(&host->stopping, RUNNING);
    group_lineage_check(host); // A sole voter would serve before the first tick.
    if (host->stop_wanted || host->recovery == RECOVERY_SUPERSEDED) {
        close_network(host); // Asked for while it waited for others.
    }
    loop_seat_run(host->seat, on_loop_ended, host);
}

static enum status replace_data(struct group_host *host)
{
    if (host->recovery == RECOVERY_SUPERSEDED && shadow_is_ready(host->directory)) {
        log_info(&host->log, "taking over the copy of the source's log", "");
        return shadow_take_over(host->directory);
    }
    return host->recovery == RECOVERY_REOPEN ? STATUS_OK : group_get_copy(host);
}

/* All is closed. Open again if that was to get a copy. */
static void after_run(void *argument)
{
    struct group_host *host = argument;
    uv_thread_join(&host->thread.former);
    broker_close(&host->broker);
    uploader_free(host->uploader);
    host->uploader = NULL;
    standby_host_free(host->standby);
    host->standby = NULL;
    group_close_store(host);
    final_upload_run(host->final_upload);
    host->final_upload = NULL;
    log_info(&host->log, "stopped", "");
    bool again = recovery_closes(host->recovery) && !host->stop_wanted;
    if (again || host->recovery == RECOVERY_SUPERSEDED) {
        enum status status = replace_data(host);
        status = status == STATUS_DISK_FULL ? STATUS_OK : status; // Opening waits for space.
        tell_started(host, status);
        again = again && status == STATUS_OK;
    }
    if (again) {
        open_and_run(host);
    } else {
        finish(host);
    }
}

static void on_loop_ended(void *context)
{
    start_thread(context, after_run);
}

static void thread_main(void *argument)
{
    struct group_host *host = argument;
    enum status status = group_tls_open(&host->tls, host->settings, &host->log);
    init_data(host);
    status = status == STATUS_OK
                 ? archive_lanes_open(&host->loop, host->seat, &host->settings->archive, &host->log,
                                      &host->archive)
                 : status;
    if (status == STATUS_OK) {
        open_and_run(host);
    } else {
        tell_started(host, status);
        finish(host);
    }
}

static void alert_mirror_engine(const struct group_host *host)
{
    enum mirror_phase phase = mirror_standing(host->broker.machine).phase;
    if (host->board != NULL && broker_leads(&host->broker) && phase != MIRROR_NONE &&
        phase != MIRROR_FINISHED) {
        host->signals->mirror_ticks++;
    }
}

/* --- Time --------------------------------------------------------------------------------- */

/* The backup goes first, because it takes its view of the store between two checkpoints. */
static void look_at_checkpoints(struct group_host *host)
{
    uploader_tick(host->uploader);
    checkpointer_tick(&host->checkpointer);
    apply_gate_retry(host);
}

void group_on_tick(uv_timer_t *timer)
{
    struct group_host *host = timer->data;
    ticks_await_next(host);
    uint64_t now = clock_monotonic_ms(clock_system());
    if (host->stopping == TRANSFERRING) {
        turns_again(&host->turns); // Or the loop would wait for input before it ends this turn.
    }
    group_look_at_store(host, now);
    if (host->stopping == RUNNING) {
        group_look_at_damage(host, now);
        group_lineage_tick(host, now);
        recovery_escalate(&host->recovery,
                          group_wants_copy(host, now) ? RECOVERY_CATCH_UP : RECOVERY_NONE);
        if (recovery_closes(host->recovery)) {
            close_network(host);
        }
    }
    if (host->stopping >= CLOSING_NETWORK) {
        return;
    }
    group_follow_view(host, true);
    ticks_pace_heartbeats(host);
    replica_host_send_reports(host->replica);
    group_access_tick(host, now);
    // The diagnosis does not ask the metadata group about applications.
    struct mishap_event event;
    while (!host->group->metadata && node_board_take_mishap(host->board, &event)) {
        group_clients_note_mishap(host, &event);
    }
    group_tls_tick(&host->tls, uv_now(&host->loop), host->signals->https_expiry_ms);
    group_look_at_disk(host, now);
    group_watch_faults(host, now);
    group_succession_tick(host, now);
    group_look_at_fitness(host, now);
    group_look_at_copy(host);
    group_update_feature_level(host);
    leader_link_update(&host->leader);
    broker_tick(&host->broker);
    overrides_publish(&host->overrides, &host->broker.live);
    host->log.level = live_log_level(&host->broker.live);
    group_note_committed(host);
    registrar_tick(host->registrar);
    host->checkpointer.short_of_space = host->pressure.over_ratio || host->broker.disk_full;
    standby_host_tick(host->standby, now);
    apply_gate_tick(host);
    look_at_checkpoints(host);
    store_scrub_tick(host, now);
    group_observe_elections(host, now);
    group_monitor_tick(host, now);
    alert_mirror_engine(host);
}

static void tell_gateway_of_leader(struct group_host *host, uint8_t leader_id)
{
    // Every turn comes here, and the groups' threads share the cache line.
    if (!host->group->metadata && host->signals->leader_ids[host->group->number] != leader_id) {
        host->signals->leader_ids[host->group->number] = leader_id;
    }
}

void group_on_turn_end(void *context)
{
    struct group_host *host = context;
    if (host->stopping >= CLOSING_NETWORK) {
        return;
    }
    if (apply_gate_awaits_checkpoint(host)) {
        look_at_checkpoints(host); // Every send waits for the next one.
    }
    group_found(host);
    leader_link_update(&host->leader);
    tell_gateway_of_leader(host, (uint8_t)host->broker.state.leader_id);
    broker_turn_end(&host->broker);
    registrar_turn_end(host->registrar);
    ticks_turn_end(host);
    if (host->stopping == TRANSFERRING && group_stop_advance(host)) {
        close_network(host);
    }
}

/* --- Stopping ----------------------------------------------------------------------------- */

static void on_stop(uv_async_t *async)
{
    struct group_host *host = async->data;
    host->stop_wanted = true;
    if (host->stopping != RUNNING) {
        return; // It closes already, or is not open yet and looks at stop_wanted.
    }
    // The topology that ends this replica may also show that its data is no spare copy.
    group_follow_view(host, true);
    group_lineage_check(host);
    group_stop_begin(host);
}

static void on_registrar_closed(void *context)
{
    struct group_host *host = context;
    host->registrar = NULL;
}

static void close_network(struct group_host *host)
{
    ASSERT(host->stop_wanted || recovery_closes(host->recovery)); // Or it would never reopen.
    stopping_move(&host->stopping, CLOSING_NETWORK);
    host->broker.stopping = true;
    archive_lanes_stop(host->archive);
    standby_host_stop(host->standby);
    group_forget_leader(host);
    group_monitor_closing(host);
    tell_gateway_of_leader(host, 0);
    leader_link_close(&host->leader);
    if (host->peer_calls != NULL) {
        peer_calls_close(host->peer_calls);
        host->peer_calls = NULL;
    }
    if (host->broker_calls != NULL) {
        peer_calls_close(host->broker_calls);
        host->broker_calls = NULL;
    }
    node_caller_close(&host->node_caller);
    registrar_close(host->registrar, on_registrar_closed, host);
    group_clients_close(host, on_clients_gone);
}

static void on_checkpointed(void *context)
{
    struct group_host *host = context;
    stopping_move(&host->stopping, STOPPED);
    uv_close((uv_handle_t *)&host->ticks.timer, NULL);
    uv_close((uv_handle_t *)&host->ticks.due, NULL);
    turns_close(&host->turns);
}

static void on_replica_closed(void *context)
{
    struct group_host *host = context;
    host->replica = NULL;
    stopping_move(&host->stopping, CHECKPOINTING);
    checkpointer_finish(&host->checkpointer, on_checkpointed);
}

static void on_clients_gone(struct group_host *host)
{
    stopping_move(&host->stopping, CLOSING_REPLICA);
    group_remember_for_copy(host);
    host->final_upload = host->stop_wanted ? final_upload_plan(host->uploader) : NULL;
    replica_host_close(host->replica, on_replica_closed, host);
}
