/* What a group publishes for monitoring. Its loop swaps fresh copies into the feed and takes no
 * lock, so neither the loop nor a reader ever waits for the other. */
#ifndef BROKER_HOST_GROUP_FEED_H
#define BROKER_HOST_GROUP_FEED_H

#include "broker/core/broker.h"
#include "broker/core/stats/meters.h"
#include "broker/features/backup/backup.h"
#include "broker/features/lite/lite.h"
#include "broker/features/tiering/tiering.h"
#include "raft-glue/replica_host.h"

/* Published at every tick, and once on closing. */
struct group_sample {
    uint64_t time_ms;    /* Monotonic. */
    const char *unready; /* Static text; NULL if the replica can serve clients. */
    bool open;           /* If false, everything below but disk_full is zero. */
    struct replica_view view;
    struct machine_counters machine;
    struct broker_counters broker;
    struct early_deletion early;
    struct latency commit_latency;
    uint64_t elections;
    uint64_t oldest_pending_ms; /* An age. */
    uint64_t contradicted;
    uint64_t topics;
    uint64_t consumer_groups;
    uint64_t popped;
    struct lite_totals lite;
    struct backup_view backup;
    struct history_totals packs;
    struct history_report history;
    struct pack_cache_counters pack_cache;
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
    uint64_t certificate_expiry_ms; /* Since the epoch; 0: there is no certificate file. */
};

/* Published about once a second. Read each table with series_next(). */
struct group_series {
    struct buf tables[METER_COUNT];
};

/* Whoever exchanges a pointer out of the feed owns it. NULL means that nothing is new. */
struct group_feed {
    struct group_sample *_Atomic sample; /* free() */
    struct group_series *_Atomic series; /* group_series_free() */
    /* What the readers took last, under their own lock. */
    struct group_sample *read_sample;
    struct group_series *read_series;
    _Atomic size_t references;
};

/* A new feed has one reference. NULL is harmless. Any thread. */
struct group_feed *group_feed_new(void);
struct group_feed *group_feed_hold(struct group_feed *feed);
void group_feed_release(struct group_feed *feed);

/* NULL is harmless. Any thread. */
void group_series_free(struct group_series *series);

#endif
