/* Observes a group for operators: samples its metrics on each tick, and publishes them to the HTTP
 * threads through a feed (group_feed.h). It outlives the replica, which closes for a resync. Loop
 * thread only. */
#ifndef BROKER_HOST_MONITOR_GROUP_MONITOR_H
#define BROKER_HOST_MONITOR_GROUP_MONITOR_H

#include "broker/host/group_feed.h"
#include "broker/host/rules/isolation.h"
#include "common/remoting/json_text.h"
#include "raft-glue/replica_host.h"

struct group_host;
struct reply_to;

struct group_monitor {
    struct group_feed *feed; /* NULL if the node has no HTTP service or floating address. */
    struct meters meters;
    struct latency commit_latency;
    uint64_t scan_due_ms;
    struct work_figures work; /* As of the last scan. */
    struct isolation isolation;
};

void group_monitor_init(struct group_host *host, struct group_feed *feed);
void group_monitor_tick(struct group_host *host, uint64_t now);
/* Call when the replica is closing. No tick follows until it opens again. */
void group_monitor_closing(struct group_host *host);
/* Publishes that the replica cannot open until there is free disk space. */
void group_monitor_disk_full(struct group_host *host);

/* Implements the broker's `diagnose` port. `context` is the group_host. */
enum status group_diagnose(void *context, const struct reply_to *to);

/* Add elections, latencies and delivered messages to the status. */
void group_monitor_describe(const struct group_host *host, const struct replica_view *view,
                            struct json_writer *json);

#endif
