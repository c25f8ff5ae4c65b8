/* What an operator can set, under RocketMQ's broker.conf names where they mean the same.
 * Filled by settings_load() and shared by all groups. Only the atomic fields change afterwards, in
 * settings_reload(). A broker group reads the keys of live_settings.h through that header.
 */
#ifndef BROKER_CORE_CONFIG_SETTINGS_H
#define BROKER_CORE_CONFIG_SETTINGS_H

#include "broker/core/config/delay_levels.h"
#include "broker/machine/identity.h"
#include "common/archive/archive.h"
#include "common/base/buf.h"
#include "common/base/credentials.h"
#include "common/base/limits.h"
#include "common/base/log.h"
#include "common/base/name.h"
#include "common/remoting/message.h"
#include "common/remoting/topology.h"

enum { NAMESERVERS_MAX = 16 };

struct member_settings {
    uint64_t id;
    struct host client_host; /* Advertised: what routes say. Port 0: learned from the node. */
    struct host raft_host;
};

struct group_settings {
    struct name name; /* The broker name that clients see. */
    size_t member_count;
    struct member_settings members[MEMBERS_MAX]; /* Ascending by id. */
    int32_t number; /* Its place in `groups`, from 0, or else its number in the topology. */
    bool metadata;  /* It holds the cluster record, not messages. */
    /* Of this node's replica. */
    struct host client_bind;
    struct host raft_bind;
    struct host stable_host;   /* stableAddress; port 0: none. */
    struct host external_host; /* externalAddress; port 0: none. */
    /* Set by settings_tune_replica(). */
    uint32_t election_timeout_ms;
    uint32_t heartbeat_interval_ms;
    uint32_t idle_heartbeat_interval_ms;
    size_t log_cache_size;    /* Bytes of the newest log entries in memory. */
    size_t connection_memory; /* Bytes; the host raises it to its minimum. */
    size_t paged_cache_size;  /* Bytes of resident paged rows that the store has too. */
    size_t store_cache_size;  /* Bytes of RocksDB block cache. */
    size_t checkpoint_size;   /* Bytes of change that start a checkpoint. */
};

/* An entry of `groups`, with or without a replica on this node. Its index is its number. */
struct listed_group {
    struct name name;
    struct node_set members;
};

struct config;

/* Whose keys describe the node. */
enum settings_style { SETTINGS_NATIVE, SETTINGS_ROCKETMQ, SETTINGS_DLEDGER };

enum { CONFIGURED_ADMINS_MAX = 3, EXEMPT_CODES_MAX = 64 };

struct exempt_codes {
    size_t count;
    int32_t codes[EXEMPT_CODES_MAX];
};

struct security_settings {
    bool key_required;   /* Node-only requests need the cluster key. */
    bool authentication; /* Requests must be signed. */
    bool authorization;  /* Policies apply to replicated users. */
    bool plain_acl;      /* Accounts of plain_acl.yml exist. */
    size_t admin_count;
    struct credentials admins[CONFIGURED_ADMINS_MAX];
    struct exempt_codes unauthenticated; /* authenticationWhitelist */
    struct exempt_codes unauthorized;    /* authorizationWhitelist */
};

struct archive_settings {
    bool enabled;
    struct archive_options options; /* Its texts are the config's. */
    uint64_t interval_ms;           /* Between uploads of the open segment. */
    uint64_t restore_window_ms;     /* How far back a restore can go. */
};

/* dev_faults.h */
struct dev_faults {
    uint64_t seed;
    uint32_t percent; /* 0: none. */
};

struct settings {
    struct config *config; /* Owned: the values as texts. */
    struct name cluster;
    uint64_t node_id;
    struct name store_path;
    enum settings_style style;
    struct security_settings security;
    struct archive_settings archive;
    struct dev_faults dev_faults; /* No key: main() sets it. */
    int32_t permission;           /* brokerPermission */
    int32_t route_withheld;       /* The bits that routePermission lacks. */
    size_t nameserver_count;
    size_t foreign_nameserver_count; /* They follow the others. */
    struct host nameservers[NAMESERVERS_MAX];
    /* The configured replicas of this node. The topology may add others and end these. */
    size_t group_count;
    struct group_settings groups[GROUPS_PER_NODE_MAX];
    struct group_settings base; /* This node alone, with the ports of group 0 and no name. */
    size_t node_count;
    struct member_settings nodes[NODE_ID_MAX]; /* Ascending by id, with the ports of group 0. */
    size_t listed_count;                       /* 0: this node joins an existing cluster. */
    struct listed_group *listed;               /* Owned. */
    int32_t port_step;
    int32_t metadata_offset; /* Of the metadata group's ports; 0: the cluster has no record. */
    char rack[RACK_SIZE];

    uint32_t message_body_max;       /* maxMessageSize, bytes */
    bool auto_create_topic;          /* autoCreateTopicEnable */
    bool auto_create_group;          /* autoCreateSubscriptionGroup */
    int32_t default_queue_count;     /* defaultTopicQueueNums */
    bool reject_transactions;        /* rejectTransactionMessage */
    uint64_t transaction_timeout_ms; /* transactionTimeOut: first check not before */
    uint64_t transaction_check_interval_ms;
    uint32_t lock_lease_ms; /* Of orderly consumers' queue locks. */
    uint32_t transaction_check_max;
    uint64_t transaction_age_max_ms; /* Then EXPIRED, whether asked about or not. */
    uint64_t transaction_rollback_grace_ms;
    struct identity_rule tracing_properties;
    struct delay_levels delay_levels; /* messageDelayLevel */
    bool timers_enabled;              /* timerWheelEnable */
    uint64_t timer_delay_max_ms;      /* timerMaxDelaySec */
    bool recall_enabled;              /* recallMessageEnable */
    uint64_t channel_expiry_ms;       /* channelExpiredTimeout: no heartbeat */
    uint64_t register_period_ms;      /* registerNameServerPeriod */
    bool long_polling;
    uint32_t pull_messages_max;
    uint32_t pull_bytes_max;
    bool slave_read;          /* slaveReadEnable: readers that lag are sent to followers. */
    uint32_t lag_ratio;       /* accessMessageInMemoryMaxRatio: percent of memory_size */
    uint64_t lag_size;        /* slaveReadLagSize, bytes; 0: by the ratio */
    uint64_t memory_size;     /* Of this machine, bytes. No key: main() sets it; 0: not known. */
    uint64_t hold_ms;         /* How long a request waits for a leader. */
    uint32_t connections_max; /* Per group. */
    uint32_t inflight_max;    /* Operations per group waiting for their outcome. */
    uint32_t held_pulls_max;  /* Per group. */
    uint32_t election_timeout_ms; /* Of broker groups; a replica has its own in group_settings. */
    uint64_t checkpoint_interval_ms;
    uint64_t balance_delay_ms;     /* 0: leadership stays where it is. */
    uint64_t copy_rate;            /* Bytes a second; 0: no limit. */
    uint64_t disk_reserve_size;    /* Bytes kept free: below, messages are refused. */
    _Atomic uint64_t retention_ms; /* fileReservedTime, or fileReservedTimeMs; 0: no limit by age */
    _Atomic uint64_t
        local_retention_ms;        /* With an archive; 0: the log has no age limit of its own. */
    uint64_t history_cache_size;   /* Bytes per group. */
    _Atomic uint64_t log_size_max; /* Bytes of messages kept per group; 0: no limit by size. */
    _Atomic uint32_t
        disk_ratio_forced; /* Percent of the disk used at which the oldest go; 0: never. */
    /* The keys behind those, for when a run-time setting replaces only one of a pair. */
    _Atomic uint64_t reserved_hours; /* fileReservedTime */
    _Atomic uint32_t disk_ratio;     /* diskSpaceCleanForciblyRatio */
    uint32_t feature_level_max;
    uint32_t disk_stall_ms;
    int64_t scrub_rate; /* MB/s of each group's log; -1: a pass a day; 0: no scrub. */
    struct name region; /* regionId */
    bool trace_on;      /* traceOn: sent with answers, clients trace by it */
    bool trace_topic;   /* traceTopicEnable */
    _Atomic enum log_level log_level;
};

/* Read `path` (NULL: none) and then `overrides` ("key=value"), complain through log, check that all
 * of it makes sense together.
 * Errors (each trouble was logged with what is allowed, and nothing is held):
 *   STATUS_IO                the file cannot be read
 *   STATUS_INVALID_ARGUMENT  a value is bad, or contradicts another one */
WARN_UNUSED enum status settings_load(struct settings *settings, const char *path,
                                      const char *const *overrides, size_t override_count,
                                      const struct log *log);

/* Later sources override earlier ones. All are optional and borrowed. */
struct settings_sources {
    const char *path;
    char *const *environment; /* As `environ`. */
    const char *const *overrides;
    size_t override_count;
    bool (*exists)(const char *path); /* To look for existing data. */
    /* Called when all sources are read, before the values are checked against each other. */
    void (*on_read)(const struct config *config);
};

/* As settings_load(), from all sources. */
WARN_UNUSED enum status settings_read(struct settings *settings,
                                      const struct settings_sources *sources,
                                      const struct log *log);

/* Adopt the log level and the retention settings of `fresh`, and warn of every other difference.
 * Main thread, while the groups run. */
void settings_reload(struct settings *settings, const struct settings *fresh);

void settings_close(struct settings *settings);

/* Append a page that tells every key. */
void settings_help(struct buf *out);

/* Append the node's own values as "key=value" lines. */
void settings_print(const struct settings *settings, struct buf *out);

/* This node's entry of a group. */
const struct member_settings *group_settings_member(const struct group_settings *group,
                                                    uint64_t id);

/* Set the timeouts and cache sizes of a replica on a node that hosts `hosted` broker groups. */
void settings_tune_replica(const struct settings *settings, size_t hosted,
                           struct group_settings *group);

/* The topology that the configuration describes: all nodes, the metadata group and all groups are
 * active, and no group has replicas. Overwrites *topology; its id and revision are 0. */
void settings_seed_topology(const struct settings *settings, struct topology *topology);

#endif
