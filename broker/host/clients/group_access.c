#include "broker/core/access/access.h"
#include "broker/host/group_internal.h"
#include "common/base/config.h"

static void follow_files(struct group_host *host)
{
    access_set_plain_acl(host->broker.access,
                         acl_files_follow(host->access.files, &host->access.rules));
}

void group_access_open(struct group_host *host)
{
    const struct settings *settings = host->settings;
    size_t wanted = (size_t)config_integer(settings->config, "maxUnauthenticatedConnections");
    size_t half = (settings->connections_max + 1) / 2;
    conn_gate_init(&host->access.gate, wanted < half ? wanted : half);
    if (host->access.files != NULL) {
        follow_files(host);
    }
}

static void reload(uv_work_t *work)
{
    acl_files_reload(CONTAINER_OF(work, struct group_access, reload)->files);
}

static void after_reload(uv_work_t *work, int status)
{
    (void)status; // Work is never canceled.
    work->data = NULL;
}

void group_access_tick(struct group_host *host, uint64_t now)
{
    struct group_access *access = &host->access;
    if (access->gate.count > 0) {
        conn_gate_expire(&access->gate, (uint64_t)config_integer(host->settings->config,
                                                                 "authenticationTimeoutMs"));
    }
    group_clients_tick(host);
    if (access->files == NULL) {
        return;
    }
    follow_files(host);
    // Whichever running group comes first reloads the node's ACL files, so that a group that is
    // closed for a resync does not delay it.
    if (access->reload.data == NULL && acl_files_take_turn(access->files, now)) {
        access->reload.data = access;
        loop_work(&host->loop, host->seat, WORK_ORDINARY, &access->reload, reload, after_reload);
    }
}

void group_access_close(struct group_host *host)
{
    acl_rules_release(host->access.rules);
    host->access.rules = NULL;
}
