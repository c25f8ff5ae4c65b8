#include "broker/core/config/settings.h"

#include "broker/core/config/memory_budget.h"
#include "broker/core/config/settings_addresses.h"
#include "broker/core/config/settings_archive.h"
#include "broker/core/config/settings_record.h"
#include "broker/core/config/settings_rocketmq.h"
#include "broker/core/config/settings_security.h"
#include "broker/machine/operation.h"
#include "common/base/config.h"
#include "common/base/decimal.h"
#include "common/base/http_keys.h"
#include "common/base/log_json.h"
#include "common/base/tls_keys.h"
#include "common/remoting/names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define MINUTE_MS (60 * 1000)
#define HOUR_MS (60 * MINUTE_MS)
#define MIB (1024 * 1024)
#define COPY_RATE_MIN MIB

static const struct config_key keys[] = {
    {"brokerClusterName", CONFIG_TEXT, "DefaultCluster", 0, 0, "Name of the cluster."},
    {"nodeId", CONFIG_INTEGER, "1", 1, 255, "This node's id in `nodes`."},
    {"nodes", CONFIG_TEXT, "1@127.0.0.1:10911:20911", 0, 0,
     "Advertised addresses of all nodes, separated by semicolons: ID@HOST:CLIENT_PORT:RAFT_PORT or "
     "ID@HOST:CLIENT_PORT/RAFT_HOST:RAFT_PORT."},
    {"groups", CONFIG_TEXT, "broker-a", 0, 0,
     "Broker groups (the broker names that clients see), separated by semicolons: "
     "[ROOM@]NAME[@ID,ID,...]. Without ids, a group runs on all nodes. Empty: this node joins "
     "an existing cluster."},
    {"portStep", CONFIG_INTEGER, "10", 1, 1000,
     "Distance between the ports of consecutive broker groups."},
    {"metadataPortOffset", CONFIG_INTEGER, "-1", -65535, 65535,
     "Distance of the metadata group's ports from those in `nodes`. 0: the cluster has no record."},
    {"rack", CONFIG_TEXT, "", 0, 0,
     "Failure domain of this node. Empty: the node is a rack of its own."},
    {"listenAddress", CONFIG_TEXT, "", 0, 0,
     "HOST[:PORT] to bind for clients. Empty: the advertised IP address, or all interfaces if a "
     "name is advertised."},
    {"raftListenAddress", CONFIG_TEXT, "", 0, 0,
     "HOST[:PORT] to bind for Raft, with the same default as listenAddress."},
    {"externalAddress", CONFIG_TEXT, "", 0, 0,
     "HOST[:PORT] of this node in the routes that a nameserver serves on its externalListenPort."},
    {"stableAddress", CONFIG_TEXT, "", 0, 0,
     "HOST[:PORT] of a load balancer in front of all nodes. Routes show it in place of the "
     "leader."},
    {"brokerPermission", CONFIG_INTEGER, "6", 0, 7,
     "What clients may do on this node: 6 send and consume, 4 only consume, 2 only send."},
    {"routePermission", CONFIG_INTEGER, "6", 0, 7,
     "Limits routes as brokerPermission does, but rejects no request: 4 steers producers away."},
    {"namesrvAddr", CONFIG_TEXT, "127.0.0.1:9876", 0, 0,
     "Nameservers as HOST:PORT, separated by semicolons. If unset, $NAMESRV_ADDR is read."},
    {"foreignNamesrvAddr", CONFIG_TEXT, "", 0, 0,
     "Further nameservers at which the node registers without the cluster key, such as Apache's."},
    {"storePathRootDir", CONFIG_TEXT, "/var/lib/raftmq", 0, 0, "Data directory of this node."},
    {"maxMessageSize", CONFIG_BYTES, LIMITS_PICK("4194304", "8192"), 1024, MESSAGE_BODY_MAX,
     "Largest message body. More than 4 MiB needs feature level 2."},
    {"autoCreateTopicEnable", CONFIG_BOOLEAN, "true", 0, 0, "Create a topic on its first send."},
    {"autoCreateSubscriptionGroup", CONFIG_BOOLEAN, "true", 0, 0,
     "Create a consumer group on its first use."},
    {"defaultTopicQueueNums", CONFIG_INTEGER, "8", 1, QUEUES_PER_TOPIC_MAX,
     "Queue count of the template topic TBW102, applied when a broker group first starts."},
    {"rejectTransactionMessage", CONFIG_BOOLEAN, "false", 0, 0, "Reject transactional messages."},
    {"transactionTimeOut", CONFIG_MS, "6000", 100, HOUR_MS,
     "Age of an undecided transaction at its first check."},
    {"transactionCheckInterval", CONFIG_MS, "30000", 100, HOUR_MS,
     "Interval between checks of one transaction."},
    {"transactionCheckMax", CONFIG_INTEGER, "15", 1, 100000,
     "Checks delivered to a producer before a transaction expires."},
    {"transactionAgeMax", CONFIG_MS, "259200000", 1000, 365LL * 24 * HOUR_MS,
     "Age at which an undecided transaction expires."},
    {"transactionRollbackGrace", CONFIG_MS, "66000", 0, 24LL * HOUR_MS,
     "How long a check-back's rollback stays provisional. Set it above the longest local "
     "transaction."},
    {"tracingProperties", CONFIG_TEXT, "", 0, 0,
     "Further message properties that change when a client retries, separated by commas; NAME* is "
     "a prefix. They do not tell messages apart."},
    {"lockMaxLiveTime", CONFIG_MS, "60000", 1000, HOUR_MS,
     "Queue lock lease for orderly consumers."},
    {"messageDelayLevel", CONFIG_TEXT, DELAY_LEVELS_USUAL, 0, 0,
     "Delays of levels 1, 2, 3 and so on: numbers with s, m, h or d, separated by spaces."},
    {"timerWheelEnable", CONFIG_BOOLEAN, "true", 0, 0,
     "Accept timer messages (TIMER_DELAY_SEC, TIMER_DELAY_MS, TIMER_DELIVER_MS)."},
    {"timerMaxDelaySec", CONFIG_SECONDS, "259200", 1, DELAY_MAX_MS / 1000,
     "Longest delay of a timer message."},
    {"recallMessageEnable", CONFIG_BOOLEAN, "false", 0, 0,
     "Let producers recall a timer message before it is due."},
    {"channelExpiredTimeout", CONFIG_MS, "120000", 1000, HOUR_MS,
     "Time without a heartbeat after which a client is unregistered."},
    {"registerNameServerPeriod", CONFIG_MS, "10000", 1000, MINUTE_MS,
     "Interval between registrations with the nameservers."},
    {"takeOverRouteFrom", CONFIG_TEXT, "", 0, 0,
     "HOST:PORT of other brokers, separated by semicolons, whose broker name this node may take "
     "over at the nameservers."},
    {"longPollingEnable", CONFIG_BOOLEAN, "true", 0, 0,
     "Hold an empty pull for as long as the client asks, instead of 1 second."},
    {"maxTransferCountOnMessageInMemory", CONFIG_INTEGER, "32", 1, 256,
     "Most messages in one pull response."},
    {"maxTransferBytesOnMessageInMemory", CONFIG_BYTES, "262144", 1024, 8 * MIB,
     "Size limit of one pull response. A single larger message is still delivered."},
    {"slaveReadEnable", CONFIG_BOOLEAN, "false", 0, 0,
     "Redirect consumers with a large backlog to followers."},
    {"accessMessageInMemoryMaxRatio", CONFIG_INTEGER, "40", 1, 100,
     "Backlog that counts as large, in percent of memory, divided among the node's broker groups."},
    {"slaveReadLagSize", CONFIG_BYTES, "0", 0, 1024LL * 1024 * MIB,
     "Backlog that counts as large. 0: use accessMessageInMemoryMaxRatio."},
    {"leaderWaitMs", CONFIG_MS, "1000", 10, 2500,
     "Time a request waits for a leader before it fails with SERVICE_NOT_AVAILABLE."},
    {"maxConnections", CONFIG_INTEGER, "10000", 1, 1000000,
     "Most client connections per broker group."},
    {"maxInflight", CONFIG_INTEGER, "65536", 128, 1000000,
     "Most uncommitted operations per broker group."},
    {"maxHeldPulls", CONFIG_INTEGER, "100000", 0, 10000000,
     "Most waiting long polls per broker group."},
    {"electionTimeoutMs", CONFIG_MS, "200", 50, MINUTE_MS,
     "A follower starts an election after one to two times this long without a leader."},
    {"raftHeartbeatMs", CONFIG_MS, "20", 5, MINUTE_MS / 2,
     "Interval between leader heartbeats, at most a third of electionTimeoutMs. If it is not "
     "set and the timeout is 200 or more, it is 50 in an idle group and on a node with more than "
     "three groups."},
    {"memoryBudget", CONFIG_BYTES, "0", 0, 1024LL * 1024 * MIB,
     "Memory for the caches and write buffers of all broker groups. 0: a quarter of the host's or "
     "cgroup's memory, at most 96 MiB per group."},
    {"connectionMemory", CONFIG_BYTES, "0", 0, 1024LL * 1024 * MIB,
     "Memory for unfinished requests and unread responses, of all broker groups; each gets at "
     "least 64 MiB. 0: an eighth of the host's or cgroup's memory, at most 768 MiB."},
    {"storeCacheSize", CONFIG_BYTES, "8388608", MIB, 64LL * 1024 * MIB,
     "RocksDB block cache per broker group. Follows memoryBudget unless set."},
    {"checkpointSize", CONFIG_BYTES, "8388608", 64 * 1024, 1024 * MIB,
     "Amount of changed state that triggers a checkpoint. Follows memoryBudget unless set."},
    {"checkpointIntervalMs", CONFIG_MS, "5000", 50, HOUR_MS,
     "Longest time before changed state is checkpointed."},
    {"leaderBalanceDelayMs", CONFIG_MS, "1000", 0, HOUR_MS,
     "Time a group's preferred node must be healthy before leadership returns to it. 0: never."},
    {"diskReserveSize", CONFIG_BYTES, "268435456", 0, 1024LL * 1024 * MIB,
     "Free space reserved for transaction outcomes and Raft. Below it, sends are rejected."},
    {"copyBytesPerSecond", CONFIG_BYTES, "67108864", 0, 1024LL * 1024 * MIB,
     "Rate limit of a full resync, at least 1 MiB. 0: no limit."},
    {"archiveUrl", CONFIG_TEXT, "", 0, 0,
     "The archive for backups and history: s3://BUCKET/PREFIX, or a directory that all nodes "
     "share. Empty: none."},
    {"archiveKeyFile", CONFIG_TEXT, "", 0, 0,
     "File with the keys that encrypt the archive. It is required, and so is a copy for a "
     "restore."},
    {"archiveS3Endpoint", CONFIG_TEXT, "", 0, 0,
     "https://HOST[:PORT] or http://HOST[:PORT] of the object store. Empty: Amazon S3."},
    {"archiveS3Region", CONFIG_TEXT, "us-east-1", 0, 0, "Region of the bucket."},
    {"archiveS3AddressStyle", CONFIG_TEXT, "auto", 0, 0,
     "Where URLs name the bucket: path, virtual (in the host name), or auto (virtual only at "
     "Amazon)."},
    {"archiveS3CredentialsFile", CONFIG_TEXT, "", 0, 0,
     "File in the format of ~/.aws/credentials, read for each request. Empty: the AWS_* "
     "variables."},
    {"archiveS3TrustFile", CONFIG_TEXT, "", 0, 0,
     "CA bundle for the object store, PEM. Empty: the system's."},
    {"archiveBytesPerSecond", CONFIG_BYTES, "134217728", 0, 1024LL * 1024 * MIB,
     "Rate limit of each broker group's uploads, at least 1 MiB. 0: no limit."},
    {"archiveIntervalMs", CONFIG_MS, "10000", 100, HOUR_MS,
     "Longest time before an upload of new log entries begins. It bounds what a restore loses."},
    {"archiveRestoreWindowMs", CONFIG_MS, "259200000", 1000, 100LL * 365 * 24 * HOUR_MS,
     "How far back in time a restore can go."},
    {"fileReservedTime", CONFIG_HOURS, "72", 0, 100LL * 365 * 24,
     "Age at which messages are deleted. 0: no age limit. logSizeMax and cleanFileForciblyEnable "
     "can delete them earlier."},
    {"fileReservedTimeMs", CONFIG_MS, "0", 0, 100LL * 365 * 24 * HOUR_MS,
     "Overrides fileReservedTime unless 0."},
    {"logSizeMax", CONFIG_BYTES, "0", 0, 1024LL * 1024 * 1024 * MIB,
     "Log size per broker group above which the oldest messages are deleted, or with an archive "
     "are kept only there. 0: no limit."},
    {"localReservedTimeMs", CONFIG_MS, "0", 0, 100LL * 365 * 24 * HOUR_MS,
     "Age from which messages are kept only in the archive. It needs archiveUrl. 0: no limit."},
    {"historyCacheSize", CONFIG_BYTES, "67108864", 0, 1024LL * 1024 * MIB,
     "Memory per broker group for messages that consumers read from history."},
    {"cleanFileForciblyEnable", CONFIG_BOOLEAN, "true", 0, 0,
     "Delete the oldest messages, whatever their age, when disk usage reaches "
     "diskSpaceCleanForciblyRatio."},
    {"diskSpaceCleanForciblyRatio", CONFIG_INTEGER, "85", 10, 99,
     "Disk usage that triggers forced deletion, in percent."},
    {"deleteWhen", CONFIG_TEXT, "04", 0, 0, "No effect: expired messages are deleted at any hour."},
    {"diskMaxUsedSpaceRatio", CONFIG_INTEGER, "75", 1, 100,
     "No effect: expired messages are deleted at any disk usage."},
    {"diskStallTimeoutMs", CONFIG_INTEGER, "2000", 200, 600000,
     "A replica gives up leadership when a log sync takes this long (ms), or when its syncs take "
     "an eighth of this and the others are much faster."},
    {"featureLevelMax", CONFIG_INTEGER, "255", 1, 255,
     "Highest feature level to which this node raises a broker group that it leads."},
    {"logScrubRate", CONFIG_INTEGER, "-1", -1, 4096,
     "MB per second at which each broker group verifies its log, at most once a day. -1: the rate "
     "that takes a day, at most 1. 0: off."},
    {"regionId", CONFIG_TEXT, "DefaultRegion", 0, 0, "Region reported to clients."},
    {"traceOn", CONFIG_BOOLEAN, "true", 0, 0, "Let clients trace messages."},
    {"traceTopicEnable", CONFIG_BOOLEAN, "false", 0, 0,
     "Create RMQ_SYS_TRACE_TOPIC at startup. Otherwise the first trace creates it, if "
     "autoCreateTopicEnable is true."},
    TLS_SERVER_KEYS,
    TLS_CLIENT_KEYS,
    {"authenticationEnabled", CONFIG_BOOLEAN, "false", 0, 0,
     "Require signed requests. Needs clusterKeyPath."},
    {"authorizationEnabled", CONFIG_BOOLEAN, "false", 0, 0,
     "Allow users only what their policies grant."},
    {"adminCredentialsPath", CONFIG_TEXT, "", 0, 0,
     "File with the accessKey and secretKey of a super user."},
    {"initAuthenticationUser", CONFIG_SECRET, "", 0, 0,
     "A super user, as JSON with username and password."},
    {"innerClientAuthenticationCredentials", CONFIG_SECRET, "", 0, 0,
     "A super user, as JSON with accessKey and secretKey. Nodes do not need it."},
    {"authenticationWhitelist", CONFIG_TEXT, "", 0, 0,
     "Request codes that anyone may send, separated by commas."},
    {"authorizationWhitelist", CONFIG_TEXT, "", 0, 0,
     "Request codes that any user may send, separated by commas."},
    {"authenticationTimeoutMs", CONFIG_MS, "10000", 100, HOUR_MS,
     "Time after which a connection that has not authenticated is closed."},
    {"maxUnauthenticatedConnections", CONFIG_INTEGER, "2048", 8, 1000000,
     "Most such connections per broker group, up to half of maxConnections. The oldest is closed."},
    {"aclEnable", CONFIG_BOOLEAN, "false", 0, 0,
     "Authenticate and authorize with the accounts of aclFilePath too. Needs clusterKeyPath."},
    {"aclFilePath", CONFIG_TEXT, "", 0, 0,
     "Path of plain_acl.yml. Empty: in $ROCKETMQ_HOME/conf, or else beside the configuration "
     "file."},
    {"migrateAuthFromV1Enabled", CONFIG_BOOLEAN, "false", 0, 0,
     "With authenticationEnabled, also accept the accounts of aclFilePath. Nothing is copied."},
    {"authenticationProvider", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: a custom class is rejected."},
    {"authenticationMetadataProvider", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: a custom class is rejected."},
    {"authenticationStrategy", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: a custom class is rejected."},
    {"authorizationProvider", CONFIG_HIDDEN, "", 0, 0, "RocketMQ key: a custom class is rejected."},
    {"authorizationMetadataProvider", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: a custom class is rejected."},
    {"authorizationStrategy", CONFIG_HIDDEN, "", 0, 0, "RocketMQ key: a custom class is rejected."},
    {"logLevel", CONFIG_TEXT, "info", 0, 0, "Log level: debug, info, warn or error."},
    LOG_FORMAT_KEY,
    {"grpcServerPort", CONFIG_INTEGER, "0", 0, 65535,
     "Port for RocketMQ 5 gRPC clients, bound on the same address as the client ports. 0 turns it "
     "off."},
    HTTP_KEYS,
    {"httpAllowedHosts", CONFIG_TEXT, "", 0, 0,
     "Further host names under which the console is served, separated by semicolons. IP addresses, "
     "localhost and this node's advertised names need no entry."},
    {"httpRemoteAccess", CONFIG_BOOLEAN, "false", 0, 0,
     "Trust the network beyond loopback. Without access control, the console then serves messages "
     "and actions to everyone; with it, the console accepts logins without HTTPS."},
    {"metricsSeriesMax", CONFIG_INTEGER, "1000", 0, 65536,
     "Most topics, consumer groups or pairs of both that a metric names per broker group. The rest "
     "are added up as (other)."},
    // Hidden, because the keys that they translate to are printed instead.
    {"brokerName", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: name of the only broker group, unless `groups` is set."},
    {"brokerIP1", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: advertised client host, unless `nodes` is set."},
    {"listenPort", CONFIG_HIDDEN, "10911", 0, 0,
     "RocketMQ key: client port, unless `nodes` is set."},
    {"bindAddress", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: address to bind for clients, unless `nodes` or listenAddress is set."},
    {"enableDLegerCommitLog", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: false turns dLegerPeers off."},
    {"dLegerPeers", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: Raft addresses as n0-HOST:PORT;n1-HOST:PORT, unless `nodes` is set."},
    {"dLegerSelfId", CONFIG_HIDDEN, "", 0, 0, "RocketMQ key: this node's name in dLegerPeers."},
    {"dLegerGroup", CONFIG_HIDDEN, "", 0, 0,
     "RocketMQ key: name of the broker group if brokerName is not set."},
    {"brokerId", CONFIG_HIDDEN, "0", 0, 0,
     "RocketMQ key: any other value is rejected, unless `nodes` or dLegerPeers is set."},
    {"brokerRole", CONFIG_HIDDEN, "ASYNC_MASTER", 0, 0,
     "RocketMQ key: any other value is rejected, unless `nodes` or dLegerPeers is set."},
    {"enableControllerMode", CONFIG_HIDDEN, "false", 0, 0,
     "RocketMQ key: true is rejected, unless `nodes` or dLegerPeers is set."},
};

static bool copy_name(struct name *name, const struct config *config, const char *key)
{
    if (!name_set(name, slice_text(config_text(config, key)))) {
        config_reject(config, key, "longer than %d bytes", NAME_MAX_SIZE);
        return false;
    }
    return true;
}

static void take_numbers(struct settings *settings, const struct config *config)
{
    settings->node_id = (uint64_t)config_integer(config, "nodeId");
    settings->permission = (int32_t)config_integer(config, "brokerPermission");
    settings->route_withheld = 7 & ~(int32_t)config_integer(config, "routePermission");
    settings->message_body_max = (uint32_t)config_integer(config, "maxMessageSize");
    settings->auto_create_topic = config_boolean(config, "autoCreateTopicEnable");
    settings->auto_create_group = config_boolean(config, "autoCreateSubscriptionGroup");
    settings->default_queue_count = (int32_t)config_integer(config, "defaultTopicQueueNums");
    settings->reject_transactions = config_boolean(config, "rejectTransactionMessage");
    settings->transaction_timeout_ms = (uint64_t)config_integer(config, "transactionTimeOut");
    settings->transaction_check_interval_ms =
        (uint64_t)config_integer(config, "transactionCheckInterval");
    settings->lock_lease_ms = (uint32_t)config_integer(config, "lockMaxLiveTime");
    settings->transaction_check_max = (uint32_t)config_integer(config, "transactionCheckMax");
    settings->transaction_age_max_ms = (uint64_t)config_integer(config, "transactionAgeMax");
    settings->transaction_rollback_grace_ms =
        (uint64_t)config_integer(config, "transactionRollbackGrace");
    settings->timers_enabled = config_boolean(config, "timerWheelEnable");
    settings->recall_enabled = config_boolean(config, "recallMessageEnable");
    settings->timer_delay_max_ms = (uint64_t)config_integer(config, "timerMaxDelaySec") * 1000;
    settings->channel_expiry_ms = (uint64_t)config_integer(config, "channelExpiredTimeout");
    settings->register_period_ms = (uint64_t)config_integer(config, "registerNameServerPeriod");
    settings->long_polling = config_boolean(config, "longPollingEnable");
    settings->pull_messages_max =
        (uint32_t)config_integer(config, "maxTransferCountOnMessageInMemory");
    settings->pull_bytes_max =
        (uint32_t)config_integer(config, "maxTransferBytesOnMessageInMemory");
    settings->slave_read = config_boolean(config, "slaveReadEnable");
    settings->lag_ratio = (uint32_t)config_integer(config, "accessMessageInMemoryMaxRatio");
    settings->lag_size = (uint64_t)config_integer(config, "slaveReadLagSize");
    settings->hold_ms = (uint64_t)config_integer(config, "leaderWaitMs");
    settings->connections_max = (uint32_t)config_integer(config, "maxConnections");
    settings->inflight_max = (uint32_t)config_integer(config, "maxInflight");
    settings->held_pulls_max = (uint32_t)config_integer(config, "maxHeldPulls");
    settings->election_timeout_ms = (uint32_t)config_integer(config, "electionTimeoutMs");
    settings->checkpoint_interval_ms = (uint64_t)config_integer(config, "checkpointIntervalMs");
    settings->balance_delay_ms = (uint64_t)config_integer(config, "leaderBalanceDelayMs");
    settings->disk_reserve_size = (uint64_t)config_integer(config, "diskReserveSize");
    settings->copy_rate = (uint64_t)config_integer(config, "copyBytesPerSecond");
    uint64_t reserved_ms = (uint64_t)config_integer(config, "fileReservedTimeMs");
    uint64_t reserved_hours = (uint64_t)config_integer(config, "fileReservedTime");
    settings->retention_ms = reserved_ms != 0 ? reserved_ms : reserved_hours * HOUR_MS;
    settings->reserved_hours = reserved_hours;
    settings->disk_ratio = (uint32_t)config_integer(config, "diskSpaceCleanForciblyRatio");
    settings->log_size_max = (uint64_t)config_integer(config, "logSizeMax");
    settings->local_retention_ms = (uint64_t)config_integer(config, "localReservedTimeMs");
    settings->history_cache_size = (uint64_t)config_integer(config, "historyCacheSize");
    settings->disk_ratio_forced =
        config_boolean(config, "cleanFileForciblyEnable")
            ? (uint32_t)config_integer(config, "diskSpaceCleanForciblyRatio")
            : 0;
    settings->disk_stall_ms = (uint32_t)config_integer(config, "diskStallTimeoutMs");
    settings->feature_level_max = (uint32_t)config_integer(config, "featureLevelMax");
    settings->scrub_rate = config_integer(config, "logScrubRate");
    settings->trace_on = config_boolean(config, "traceOn");
    settings->trace_topic = config_boolean(config, "traceTopicEnable");
}

static enum status take_texts(struct settings *settings, const struct config *config)
{
    if (!copy_name(&settings->cluster, config, "brokerClusterName") ||
        !copy_name(&settings->store_path, config, "storePathRootDir") ||
        !copy_name(&settings->region, config, "regionId")) {
        return STATUS_INVALID_ARGUMENT;
    }
    // There are topics whose names begin with it.
    if (!topic_name_valid(name_slice(&settings->cluster)) ||
        settings->cluster.size > TOPIC_NAME_MAX) {
        return config_reject(config, "brokerClusterName",
                             "use 1 to %d of the characters A-Z a-z 0-9 _ -", TOPIC_NAME_MAX);
    }
    if (settings->store_path.size == 0) {
        return config_reject(config, "storePathRootDir", "must not be empty");
    }
    enum log_level level;
    if (!log_level_parse(config_text(config, "logLevel"), &level)) {
        return config_reject(config, "logLevel", "use debug, info, warn or error");
    }
    settings->log_level = level;
    if (!delay_levels_parse(slice_text(config_text(config, "messageDelayLevel")),
                            &settings->delay_levels)) {
        return config_reject(config, "messageDelayLevel",
                             "use 1 to %d numbers with s, m, h or d, such as %s", DELAY_LEVELS_MAX,
                             DELAY_LEVELS_USUAL);
    }
    if (!identity_rule_parse(slice_text(config_text(config, "tracingProperties")),
                             &settings->tracing_properties)) {
        return config_reject(config, "tracingProperties", "use " IDENTITY_RULE_SYNTAX);
    }
    return settings_parse_nameservers(settings);
}

static enum status check_numbers(const struct settings *settings)
{
    uint64_t budget = (uint64_t)config_integer(settings->config, "memoryBudget");
    if (budget != 0 && budget < settings->group_count * MEMORY_SHARE_MIN) {
        return config_reject(settings->config, "memoryBudget",
                             "memoryBudget must be at least %d MiB per broker group",
                             MEMORY_SHARE_MIN / MIB);
    }
    uint32_t heartbeat_ms = (uint32_t)config_integer(settings->config, "raftHeartbeatMs");
    if (heartbeat_ms * 3 > settings->election_timeout_ms) {
        return config_reject(
            settings->config,
            config_is_set(settings->config, "raftHeartbeatMs") ? "raftHeartbeatMs"
                                                               : "electionTimeoutMs",
            "raftHeartbeatMs (%u) must be at most a third of electionTimeoutMs (%u)", heartbeat_ms,
            settings->election_timeout_ms);
    }
    // Slower, and who copies gives up before a piece of some MiB is there.
    if (settings->copy_rate > 0 && settings->copy_rate < COPY_RATE_MIN) {
        return config_reject(settings->config, "copyBytesPerSecond",
                             "use at least 1MiB, or 0 for no limit");
    }
    return STATUS_OK;
}

enum status settings_load(struct settings *settings, const char *path, const char *const *overrides,
                          size_t override_count, const struct log *log)
{
    const struct settings_sources sources = {
        .path = path, .overrides = overrides, .override_count = override_count};
    return settings_read(settings, &sources, log);
}

enum status settings_read(struct settings *settings, const struct settings_sources *sources,
                          const struct log *log)
{
    *settings = (struct settings){0};
    settings->config = config_new(keys, sizeof keys / sizeof keys[0], log);
    config_ignore(settings->config, settings_rocketmq_ignored);
    enum status status =
        sources->path == NULL ? STATUS_OK : config_load(settings->config, sources->path);
    if (status == STATUS_OK && sources->environment != NULL) {
        status = config_load_environment(settings->config, sources->environment);
    }
    for (size_t i = 0; status == STATUS_OK && i < sources->override_count; i++) {
        status = config_set(settings->config, sources->overrides[i]);
    }
    if (status == STATUS_OK && sources->environment != NULL) {
        status =
            config_fall_back(settings->config, "namesrvAddr", sources->environment, "NAMESRV_ADDR");
    }
    if (status == STATUS_OK && sources->on_read != NULL) {
        sources->on_read(settings->config);
    }
    if (status == STATUS_OK) {
        status = tls_keys_load_file(settings->config);
    }
    if (status == STATUS_OK) {
        status = settings_read_security(settings, sources->environment);
    }
    if (status == STATUS_OK) {
        status = settings_translate_rocketmq(settings, sources->exists, log);
    }
    if (status == STATUS_OK) {
        take_numbers(settings, settings->config);
        status = take_texts(settings, settings->config);
    }
    if (status == STATUS_OK) {
        status = settings_parse_groups(settings);
    }
    if (status == STATUS_OK) {
        status = settings_parse_record(settings, log);
    }
    if (status == STATUS_OK) {
        status = settings_read_archive(settings);
    }
    if (status == STATUS_OK) {
        status = check_numbers(settings);
    }
    if (status != STATUS_OK) {
        settings_close(settings);
    }
    return status;
}

void settings_reload(struct settings *settings, const struct settings *fresh)
{
    config_reload(settings->config, fresh->config,
                  "logLevel fileReservedTime fileReservedTimeMs logSizeMax cleanFileForciblyEnable "
                  "diskSpaceCleanForciblyRatio localReservedTimeMs");
    settings->log_level = fresh->log_level;
    settings->retention_ms = fresh->retention_ms;
    settings->reserved_hours = fresh->reserved_hours;
    settings->disk_ratio = fresh->disk_ratio;
    settings->log_size_max = fresh->log_size_max;
    settings->local_retention_ms = fresh->local_retention_ms;
    settings->disk_ratio_forced = fresh->disk_ratio_forced;
}

void settings_close(struct settings *settings)
{
    if (settings->config != NULL) {
        config_free(settings->config);
        settings->config = NULL;
    }
    free(settings->listed);
    settings->listed = NULL;
    settings->listed_count = 0;
}

void settings_print(const struct settings *settings, struct buf *out)
{
    config_print(settings->config, out);
}

void settings_help(struct buf *out)
{
    struct config *config = config_new(keys, sizeof keys / sizeof keys[0], NULL);
    config_help(config, out);
    config_free(config);
}

void settings_tune_replica(const struct settings *settings, size_t hosted,
                           struct group_settings *group)
{
    enum { GROUPS_USUAL = 3, SLOW_MS = 50, METADATA_SLOWER = 5 };
    const struct config *config = settings->config;
    group->election_timeout_ms = settings->election_timeout_ms;
    group->heartbeat_interval_ms = (uint32_t)config_integer(config, "raftHeartbeatMs");
    // Heartbeats are most of an idle node's work, and each group has its own.
    bool may_be_slow = !group->metadata && settings->election_timeout_ms >= 4 * SLOW_MS &&
                       !config_is_set(config, "raftHeartbeatMs");
    if (group->metadata) {
        group->election_timeout_ms *= METADATA_SLOWER;
        group->heartbeat_interval_ms *= METADATA_SLOWER;
    } else if (may_be_slow && hosted > GROUPS_USUAL) {
        group->heartbeat_interval_ms = SLOW_MS;
    }
    group->idle_heartbeat_interval_ms = may_be_slow ? SLOW_MS : group->heartbeat_interval_ms;
    uint64_t budget =
        group->metadata ? MEMORY_SHARE_MIN : (uint64_t)config_integer(config, "memoryBudget");
    struct memory_share share = memory_budget_share(budget, settings->memory_size,
                                                    group->metadata || hosted == 0 ? 1 : hosted);
    size_t connections = memory_budget_connections(
        (uint64_t)config_integer(config, "connectionMemory"), settings->memory_size);
    group->connection_memory = group->metadata || hosted == 0 ? 0 : connections / hosted;
    group->log_cache_size = share.log_cache;
    group->paged_cache_size = share.paged_cache;
    group->store_cache_size = config_is_set(config, "storeCacheSize") && !group->metadata
                                  ? (size_t)config_integer(config, "storeCacheSize")
                                  : share.store_cache;
    group->checkpoint_size = config_is_set(config, "checkpointSize")
                                 ? (size_t)config_integer(config, "checkpointSize")
                                 : share.checkpoint;
}
