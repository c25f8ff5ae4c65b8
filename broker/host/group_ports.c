/* How the broker core reaches the world: each port is a call into the host's parts. */
#include "broker/features/backup/backup.h"
#include "broker/features/mirror/mirror.h"
#include "broker/host/group_internal.h"
#include "broker/host/monitor/group_describe.h"
#include "common/remoting/extension.h"
#include "raft-glue/replica_export.h"

#include <stdlib.h>

enum { CONGESTED_SIZE = 1024 * 1024 };

static enum status port_propose(void *context, uint8_t *payload, size_t size, void *proposal)
{
    struct group_host *host = context;
    struct batch *batch = proposal;
    batch->proposed_ns = clock_measure_ns();
    gathering_note_entry(&host->gathering, uv_now(&host->loop));
    turns_cancel_later(&host->turns);
    return replica_host_propose(host->replica, payload, size, proposal);
}

static bool port_has_room(void *context)
{
    struct group_host *host = context;
    // A handover takes no further entry, so what waits goes behind the writes under way.
    if (host->gathering.hurries && !host->broker.log_full && !group_disk_hangs(host)) {
        return true;
    }
    if (!replica_host_has_room(host->replica)) {
        return false;
    }
    const struct proposer *proposer = &host->broker.proposer;
    uint64_t until_ms = gathering_ride_until_ms(&host->gathering, proposer->ready_size);
    if (proposer_only_riders(proposer) && uv_now(&host->loop) < until_ms) {
        turns_later(&host->turns, until_ms);
        return false;
    }
    bool writing =
        replica_host_writing(host->replica) ||
        (replica_host_awaits_one_entry(host->replica) &&
         gathering_awaits_commit(&host->gathering, proposer->ready_size, uv_now(&host->loop)));
    enum gather_verdict verdict = gathering_decide(&host->gathering, proposer->ready_size, writing);
    if (verdict == GATHER_LOOK_AGAIN) {
        turns_again(&host->turns);
    }
    return verdict == GATHER_PROPOSE;
}

static bool port_quorum_fresh(void *context)
{
    const struct group_host *host = context;
    return host->replica != NULL && replica_host_quorum_fresh(host->replica);
}

static uint64_t port_commit_index(void *context)
{
    const struct group_host *host = context;
    return host->replica == NULL ? 0 : replica_host_commit_index(host->replica);
}

static uint64_t port_applied_index(void *context)
{
    const struct group_host *host = context;
    return host->replica == NULL ? 0 : replica_host_applied_index(host->replica);
}

static uint64_t port_entry_end(void *context, uint64_t index)
{
    const struct group_host *host = context;
    struct replica_span span;
    bool found = index > 0 && index <= port_applied_index(context) &&
                 replica_host_span(host->replica, index, index, SEGMENT_SIZE, &span);
    return found ? span.position + span.size : 0;
}

static enum status port_read_now(void *context, uint64_t position, size_t size, uint8_t *to)
{
    struct group_host *host = context;
    return host->replica == NULL ? STATUS_SHUTTING_DOWN
                                 : replica_host_read_now(host->replica, position, size, to);
}

struct pool_read {
    struct replica_read read;
    struct position_read *user;
};

static void on_pool_read(struct replica_read *read, enum status status)
{
    struct pool_read *pool_read = read->context;
    struct position_read *user = pool_read->user;
    free(pool_read);
    user->done(user, status);
}

static void port_read(void *context, struct position_read *user)
{
    struct group_host *host = context;
    if (host->replica == NULL) {
        user->done(user, STATUS_SHUTTING_DOWN);
        return;
    }
    struct pool_read *pool_read = mem_zalloc(sizeof *pool_read);
    pool_read->user = user;
    pool_read->read.position = user->position;
    pool_read->read.size = user->size;
    pool_read->read.to = user->to;
    pool_read->read.done = on_pool_read;
    pool_read->read.context = pool_read;
    replica_host_read(host->replica, &pool_read->read);
}

struct pool_job {
    uv_work_t work;
    struct broker *broker;
    struct store_job *job;
};

static void run_pool_job(uv_work_t *work)
{
    struct store_job *job = CONTAINER_OF(work, struct pool_job, work)->job;
    job->run(job);
}

static void after_pool_job(uv_work_t *work, int status)
{
    struct pool_job *pool_job = CONTAINER_OF(work, struct pool_job, work);
    (void)status; // Work is never canceled.
    store_reads_finished(pool_job->broker, pool_job->job);
    free(pool_job);
}

static void port_run_store_job(void *context, struct store_job *job)
{
    struct group_host *host = context;
    struct pool_job *pool_job = mem_alloc(sizeof *pool_job);
    *pool_job = (struct pool_job){.broker = &host->broker, .job = job};
    loop_work(&host->loop, host->seat, WORK_ORDINARY, &pool_job->work, run_pool_job,
              after_pool_job);
}

static void port_suspect(void *context, uint64_t position)
{
    struct group_host *host = context;
    if (host->replica != NULL) {
        replica_host_suspect(host->replica, position);
    }
}

static void port_transfer(void *context, uint64_t target_id,
                          void (*done)(void *done_context, enum status status), void *done_context)
{
    struct group_host *host = context;
    group_transfer(host, target_id, done, done_context);
}

static void port_storage(void *context, struct storage_view *storage)
{
    const struct group_host *host = context;
    struct replica_view view;
    *storage = (struct storage_view){
        .disk_available = host->disk.available,
        .disk_total = host->disk.total,
        .others_have_space = !host->pressure.group_full,
    };
    if (host->replica != NULL) {
        replica_host_glance(host->replica, &view);
        storage->log_first = view.log_first_position;
        storage->log_end = view.log_end_position;
    }
}

static void port_describe(void *context, struct buf *out)
{
    const struct group_host *host = context;
    group_describe(&host->broker, host->replica, &host->clients, out);
}

static struct buf *port_leader_out(void *context)
{
    struct group_host *host = context;
    return leader_link_out(&host->leader);
}

static void port_leader_flush(void *context)
{
    struct group_host *host = context;
    leader_link_flush(&host->leader);
}

static void port_register_soon(void *context)
{
    struct group_host *host = context;
    if (host->registrar != NULL) {
        registrar_soon(host->registrar);
    }
}

static enum status port_report_topics(void *context, struct request *request)
{
    const struct group_host *host = context;
    return host->registrar == NULL ? STATUS_BUSY : registrar_report(host->registrar, request);
}

static bool port_is_registering(void *context, uint64_t end)
{
    const struct group_host *host = context;
    return host->registrar != NULL && registrar_awaits(host->registrar, end);
}

static void ask(struct group_host *host, enum registrar_audience audience, struct command *request,
                nameserver_cb *done, void *done_context)
{
    if (host->registrar != NULL) {
        registrar_ask(host->registrar, audience, request, done, done_context);
    } else {
        done(done_context, NULL);
    }
}

static void port_ask_nameserver(void *context, struct command *request, nameserver_cb *done,
                                void *done_context)
{
    ask(context, ASK_OWN, request, done, done_context);
}

static void port_ask_route(void *context, struct command *request, nameserver_cb *done,
                           void *done_context)
{
    ask(context, ASK_FOREIGN_FIRST, request, done, done_context);
}

static void port_ask_peer(void *context, struct host peer, struct command *request,
                          nameserver_cb *done, void *done_context)
{
    struct group_host *host = context;
    if (host->stopping != RUNNING && host->stopping != TRANSFERRING) {
        done(done_context, NULL);
        return;
    }
    bool of_all =
        request->code == REQUEST_RAFTMQ_TXN_CLOCK || request->code == REQUEST_RAFTMQ_HOLDER_NOTICE;
    if (of_all && group_is_one_of_many(host)) {
        node_caller_ask(&host->node_caller, peer, request, done, done_context);
        return;
    }
    if (host->peer_calls == NULL) {
        host->peer_calls = peer_calls_new(&host->loop, &host->log, &host->broker.random,
                                          group_tls_to_leader(&host->tls));
    }
    peer_calls_ask(host->peer_calls, peer, request, done, done_context);
}

static void port_ask_broker(void *context, struct host peer, struct command *request,
                            nameserver_cb *done, void *done_context)
{
    struct group_host *host = context;
    if (host->stopping != RUNNING) {
        done(done_context, NULL);
        return;
    }
    if (host->broker_calls == NULL) {
        host->broker_calls =
            peer_calls_new(&host->loop, &host->log, &host->broker.random, host->tls.made);
    }
    peer_calls_ask(host->broker_calls, peer, request, done, done_context);
}

static enum status port_report_connections(void *context, struct slice cursor, struct buf *out)
{
    struct group_host *host = context;
    return node_connections_report(host->signals->connections, cursor, out);
}

static void port_turn_again(void *context)
{
    struct group_host *host = context;
    if (host->stopping == RUNNING || host->stopping == TRANSFERRING) {
        turns_again(&host->turns);
    }
}

static void port_wish_backup(void *context, enum backup_wish wish)
{
    const struct group_host *host = context;
    uploader_wish(host->uploader, wish);
}

static struct buf *transport_out(void *transport)
{
    return transport == NULL ? NULL : conn_out(transport);
}

static void transport_flush(void *transport)
{
    conn_flush_later(transport);
}

static void transport_close(void *transport)
{
    conn_close(transport, STATUS_SHUTTING_DOWN);
}

static bool transport_congested(void *transport)
{
    return transport == NULL || conn_closing(transport) ||
           conn_out_size(transport) > CONGESTED_SIZE;
}

static bool transport_affords(void *transport, size_t size)
{
    return transport == NULL || conn_out_affordable(transport, size);
}

void group_ports_init(struct group_host *host)
{
    host->ports = (struct broker_ports){
        .context = host,
        .clock = clock_system(),
        .propose = port_propose,
        .has_room = port_has_room,
        .quorum_fresh = port_quorum_fresh,
        .commit_index = port_commit_index,
        .entry_end = port_entry_end,
        .applied_index = port_applied_index,
        .read_now = port_read_now,
        .read = port_read,
        .run_store_job = port_run_store_job,
        .suspect = port_suspect,
        .transfer = port_transfer,
        .members = group_member_ports(host),
        .storage = port_storage,
        .describe = port_describe,
        .diagnose = group_diagnose,
        .report_connections = port_report_connections,
        .leader_out = port_leader_out,
        .leader_flush = port_leader_flush,
        .register_soon = port_register_soon,
        .report_topics = port_report_topics,
        .is_registering = port_is_registering,
        .ask_nameserver = port_ask_nameserver,
        .ask_route = port_ask_route,
        .ask_peer = port_ask_peer,
        .ask_broker = port_ask_broker,
        .turn_again = port_turn_again,
        .wish_backup = port_wish_backup,
        .standby = standby_host_serve,
        .transport = {transport_out, transport_flush, transport_congested, transport_affords,
                      transport_close},
        .archive = archive_lanes_ports(host->archive),
    };
}
