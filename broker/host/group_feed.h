/* The feed through which a group publishes its metrics to other threads. The group's loop swaps in
 * fresh copies and takes no lock, so neither the loop nor a reader ever waits for the other. */
#ifndef BROKER_HOST_GROUP_FEED_H
#define BROKER_HOST_GROUP_FEED_H

#include "broker/core/broker.h"
#include "broker/core/observe/work_figures.h"
#include "broker/core/stats/meters.h"
#include "broker/features/backup/backup.h"
#include "broker/features/lite/lite.h"
#include "broker/features/tiering/tiering.h"
#include "broker/host/rules/floating_signals.h"
#include "common/remoting/diagnosis/bounds.h"
#include "raft-glue/replica_host.h"

/* A snapshot of one replica's metrics. Published at every tick, and once on closing. */
struct group_sample {
    uint64_t time_ms; /* Monotonic time of the snapshot. */
    /* Why the replica cannot serve clients, as a static text; NULL if it can. */
    const char *unready;
    /* Whether the replica is open. If not, all members below except disk_full are zero. */
    bool open;
    struct replica_view view;
    struct machine_counters machine;
    struct broker_counters broker;
    struct early_deletion early;
    struct latency commit_latency;
    struct latency turns;
    uint64_t elections;
    uint64_t oldest_pending_ms; /* The age of the oldest pending transaction. */
    uint64_t contradicted;
    struct work_figures work;
    uint64_t topics;
    uint64_t consumer_groups;
    uint64_t popped;
    struct lite_totals lite;
    struct backup_view backup;
    struct history_totals packs;
    struct history_report history;
    struct pack_cache_counters pack_cache;
    struct bounds bounds;
    uint64_t connections;
    uint64_t rejected_connections;
    uint64_t disk_available;
    uint64_t disk_total;
    uint64_t log_bytes;
    uint64_t feature_level;
    uint64_t missing_replicas;
    uint64_t log_time_ahead_ms;
    bool leads;
    bool pinned;
    bool has_leader;
    bool disk_full;
    bool disk_hangs;
    bool disk_slow;
    bool clock_skew;
    bool retention_blocked;
    bool retention_paused;
    bool name_taken;
    bool drained;
    bool holds_floating;
    uint64_t certificate_expiry_ms; /* Unix time; 0 if there is no certificate file. */
};

/* A group's tables of labeled metrics, published about once a second. Read each with
 * series_next(). */
struct group_series {
    struct buf tables[METER_COUNT];
};

/* The mailbox between a group and the readers of its metrics. A thread that exchanges a pointer out
 * of it owns the object. NULL means that nothing is new. */
struct group_feed {
    struct group_sample *_Atomic sample; /* Release with free(). */
    struct group_series *_Atomic series; /* Release with group_series_free(). */
    /* The sample and series that the readers took last. Guarded by the readers' own lock. */
    struct group_sample *read_sample;
    struct group_series *read_series;
    struct floating_standing standing;
    _Atomic size_t references;
};

/* Feeds are reference-counted, and a new one has one reference. Hold and release accept NULL. Any
 * thread. */
struct group_feed *group_feed_new(void);
struct group_feed *group_feed_hold(struct group_feed *feed);
void group_feed_release(struct group_feed *feed);

/* Accepts NULL. Any thread. */
void group_series_free(struct group_series *series);

#endif
