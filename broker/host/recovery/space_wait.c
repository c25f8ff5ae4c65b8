#include "broker/host/recovery/space_wait.h"

#include "broker/host/group_internal.h"
#include "common/base/health.h"
#include "common/remoting/codes.h"
#include "common/remoting/extension.h"
#include "common/remoting/response_status.h"

#include <inttypes.h>
#include <sys/statvfs.h>

enum {
    POLL_MS = 250,
    RETRY_MS = LIMITS_PICK(10, 1) * 1000, /* A raised quota does not show as free space. */
    GROWTH_MIN = 1024 * 1024,
    CONNECTIONS_MAX = 16,
    CONNECTION_MS = 2000,
};

struct space_wait {
    struct group_host *host;
    struct listener listener;
    struct conn_gate gate; /* Has every connection, since none is admitted. */
};

static void on_command(struct conn *conn, const struct command *command, struct slice frame)
{
    (void)frame;
    if (command->code == REQUEST_RAFTMQ_STATUS && !command_is_response(command)) {
        struct command response;
        command_init_response(&response, command, 0);
        response_set_status(&response, STATUS_DISK_FULL,
                            slice_text("the replica waits for free disk space"));
        command_add(&response, FIELD_FAULT, slice_text(health_word(HEALTH_DISK_FULL)));
        conn_send_command(conn, &response);
    } else {
        conn_close(conn, STATUS_DISK_FULL);
    }
}

static void on_close(struct conn *conn, enum status why)
{
    (void)conn;
    (void)why;
}

static void on_pending(struct listener *listener)
{
    static const struct conn_events events = {on_command, on_close};
    struct space_wait *wait = listener->context;
    const struct conn_options options = {
        .events = &events,
        .log = &wait->host->log,
        .tls = wait->host->tls.accepted,
        .tls_only = wait->host->tls.only,
        .gate = &wait->gate,
    };
    struct conn *conn;
    enum status status = conn_accept((uv_stream_t *)&listener->tcp, &options, &conn);
    (void)status; // Nothing is open then.
}

static uint64_t available_bytes(const struct group_host *host)
{
    struct statvfs disk;
    return statvfs(host->settings->store_path.text, &disk) == 0
               ? (uint64_t)disk.f_bavail * disk.f_frsize
               : 0;
}

enum status space_wait_run(struct group_host *host)
{
    struct space_wait wait = {.host = host};
    uint64_t available = available_bytes(host);
    log_error(&host->log, "disk full, waiting for free space",
              "directory=%s available=%" PRIu64 "; the replica starts when you free disk space",
              host->directory, available);
    group_data_tell_wait(&host->data);
    conn_gate_init(&wait.gate, CONNECTIONS_MAX);
    // If the port is taken, opening will say so.
    bool listens = listener_open(&wait.listener, &host->loop, host->group->client_bind, on_pending,
                                 &wait) == STATUS_OK;
    for (unsigned waited_ms = 0;
         waited_ms < RETRY_MS && available_bytes(host) < available + GROWTH_MIN &&
         fetch_pause(&host->loop, &host->stop_wanted, POLL_MS);
         waited_ms += POLL_MS) {
        conn_gate_expire(&wait.gate, CONNECTION_MS);
    }
    if (listens) {
        listener_close(&wait.listener);
    }
    conn_gate_expire(&wait.gate, 0);
    uv_run(&host->loop, UV_RUN_DEFAULT);
    return host->stop_wanted ? STATUS_CANCELED : STATUS_OK;
}
