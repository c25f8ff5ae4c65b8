#include "admin/cluster/findings.h"

#include "admin/format/output.h"
#include "common/base/config_syntax.h"

#include <stdarg.h>
#include <stdlib.h>

enum { SKEW_MAX_MS = 500, FSYNC_MAX_US = 20000, USED_MAX_PERCENT = 80, MIB = 1024 * 1024 };
enum { AMPLE_MIB = 4096 };

void findings_add(json_t *findings, const char *check, const char *subject, const char *remedy,
                  const char *format, ...)
{
    char detail[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(detail, sizeof detail, format, args);
    va_end(args);
    json_array_append_new(findings, json_pack("{s:s, s:o, s:s, s:o, s:s*}", "check", check,
                                              "subject", json_slice(slice_text(subject)), "status",
                                              remedy == NULL ? "ok" : "problem", "detail",
                                              json_slice(slice_text(detail)), "remedy", remedy));
}

static double number(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key));
}

/* The node's offset lies between two bounds, so a slow network is never mistaken for skew. */
static void add_clock(json_t *findings, const char *node, const json_t *host, int64_t sent_ms,
                      int64_t received_ms)
{
    double at_most = number(host, "requestTime") - (double)sent_ms;
    double at_least = number(host, "responseTime") - (double)received_ms;
    bool skewed = at_least > SKEW_MAX_MS || at_most < -SKEW_MAX_MS;
    findings_add(findings, "clock", node,
                 skewed ? "Run NTP on that node and on this machine: delays, leases and retention "
                          "follow the clocks of a majority."
                        : NULL,
                 "%+.0f ms from this machine", (at_least + at_most) / 2);
}

void findings_add_host(json_t *findings, const char *node, const json_t *host, int64_t sent_ms,
                       int64_t received_ms)
{
    add_clock(findings, node, host, sent_ms, received_ms);
    const char *error = json_string_value(json_object_get(host, "fsyncError"));
    double fsync_us = number(host, "fsyncMicros");
    if (error != NULL) {
        findings_add(findings, "fsync", node,
                     "Check the disk and the permissions of storePathRootDir.",
                     "test write failed: %s", error);
    } else {
        findings_add(findings, "fsync", node,
                     fsync_us > FSYNC_MAX_US
                         ? "Move storePathRootDir to a local SSD: every send waits for an fsync."
                         : NULL,
                     "median %.2f ms", fsync_us / 1000);
    }
    double total = number(host, "diskTotal");
    double available = number(host, "diskAvailable");
    double used = total > 0 ? 100 * (total - available) / total : 100;
    // Without forced deletion the percentage has no effect, and a shared disk may have ample space.
    bool ample = json_is_false(json_object_get(host, "deletesWhenFull")) &&
                 available >= (double)AMPLE_MIB * MIB;
    bool full = (used >= USED_MAX_PERCENT && !ample) || available < 2 * number(host, "diskReserve");
    findings_add(findings, "disk", node,
                 full ? "Add disk space, or lower fileReservedTime or logSizeMax and reload."
                      : NULL,
                 "%.0f%% used, %.0f MiB free", used, available / MIB);
    double open = number(host, "descriptorsOpen");
    double limit = number(host, "descriptorsMax");
    bool scarce = 100 * open >= USED_MAX_PERCENT * limit || limit < number(host, "connectionsMax");
    findings_add(findings, "descriptors", node,
                 scarce ? "Raise the open file limit (LimitNOFILE, ulimit -n) or lower "
                          "maxConnections, and restart the node."
                        : NULL,
                 "%.0f of %.0f in use", open, limit);
}

const char *findings_health_remedy(enum health health)
{
    static const struct {
        enum health health;
        const char *remedy;
    } remedies[] = {
        {HEALTH_OK, NULL},
        {HEALTH_CLOCK_SKEW,
         "Run NTP on every node; `raftmq cluster status` names the clock that is off."},
        {HEALTH_LINK_DOWN,
         "Check the Raft addresses in `nodes` and the firewall between the nodes."},
        {HEALTH_NO_ROUTE, "A nameserver does not list the leader. Check the network between them, "
                          "or restart each nameserver that logs `deposed leader`."},
        {HEALTH_DISK_SLOW, "Check the disk of the replica that `raftmq cluster status` names."},
        {HEALTH_DISK_FULL, "Free disk space on the node that `raftmq cluster status` names."},
        {HEALTH_RETENTION_BLOCKED,
         "Add disk space, or set the fileReservedTimeMs that `raftmq cluster "
         "status` gives, if any."},
        {HEALTH_ARCHIVE_FAILING, "`raftmq backup status` shows the archive's error."},
        {HEALTH_BACKUP_BEHIND, "Check `raftmq backup status`, the archive's speed, and "
                               "archiveBytesPerSecond."},
        {HEALTH_UNDER_REPLICATED, "Add a node if need be, and run `raftmq cluster rebalance`. To "
                                  "keep fewer replicas, give it --replicas."},
        {HEALTH_ID_TAKEN,
         "Stop this copy of the node, or give it its own `nodes` and namesrvAddr."},
        {HEALTH_NAME_TAKEN,
         "Rename the broker group, or stop the other broker and restart the nodes, "
         "or set takeOverRouteFrom."},
    };
    for (size_t i = 0; i < OUTPUT_COUNT(remedies); i++) {
        if (health == remedies[i].health) {
            return remedies[i].remedy;
        }
    }
    return "Find the affected replica with `raftmq cluster status` and read its log.";
}

static bool is_per_node(const char *key)
{
    // `nodes` only seeds a group: afterwards the log holds the members.
    static const char *const names[] = {
        "nodeId",          "nodes",           "brokerId", "brokerName", "brokerRole",    "logLevel",
        "externalAddress", "tls.config.file", "rack",     "httpPort",   "grpcServerPort"};
    for (size_t i = 0; i < OUTPUT_COUNT(names); i++) {
        if (strcmp(key, names[i]) == 0) {
            return true;
        }
    }
    bool archive_file = strncmp(key, "archive", 7) == 0 && strstr(key, "File") != NULL;
    return archive_file || strstr(key, "Path") != NULL || strcasestr(key, "listen") != NULL;
}

json_t *findings_shared_settings(struct slice text)
{
    json_t *settings = json_object();
    struct config_reader reader = {.rest = text};
    struct config_line line;
    while (config_reader_next(&reader, &line)) {
        char *key = mem_copy_text(line.key);
        bool joined = strcmp(key, "groups") == 0 && line.value.size == 0; // By `node init`.
        if (!is_per_node(key) && !joined) {
            json_object_set_new(settings, key, json_slice(line.value));
        }
        free(key);
    }
    config_reader_close(&reader);
    return settings;
}

/* Lists every node's value in `out`. A node that lacks the key runs another version. */
static bool differs(json_t *by_node, const char *key, const json_t *expected, struct buf *out)
{
    bool different = false;
    const char *node;
    json_t *values;
    json_object_foreach(by_node, node, values)
    {
        const json_t *value = json_object_get(values, key);
        if (json_is_string(value)) {
            different |= !json_equal(value, expected);
            buf_printf(out, "%s%s: %s", out->size == 0 ? "" : ", ", node, json_string_value(value));
        }
    }
    return different;
}

void findings_compare(json_t *findings, const char *check, json_t *by_node, const char *remedy)
{
    size_t before = json_array_size(findings);
    json_t *all = json_object();
    const char *key;
    json_t *value;
    json_object_foreach(by_node, key, value)
    {
        json_object_update(all, value);
    }
    json_object_foreach(all, key, value)
    {
        struct buf detail = {0};
        if (differs(by_node, key, value, &detail)) {
            findings_add(findings, check, key, remedy, "%s", buf_text(&detail));
        }
        buf_close(&detail);
    }
    if (json_array_size(findings) == before && json_object_size(by_node) > 0) {
        findings_add(findings, check, "all nodes", NULL, "equal (%zu compared)",
                     json_object_size(by_node));
    }
    json_decref(all);
}
