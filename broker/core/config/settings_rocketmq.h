/* Apache RocketMQ's broker.conf: translates its identity and replication keys into `nodes`,
 * `nodeId`, `groups` and the listen addresses. Keys of raftmq that are set, and existing data, win.
 * Source: BrokerConfig and MessageStoreConfig of RocketMQ 4.9 and 5.x. */
#ifndef BROKER_CORE_CONFIG_SETTINGS_ROCKETMQ_H
#define BROKER_CORE_CONFIG_SETTINGS_ROCKETMQ_H

#include "broker/core/config/settings.h"

/* A file in the data directory: its members came from dLegerPeers. Data without it was written
 * unreplicated, and three such logs cannot be merged into one group. */
#define DLEDGER_MARKER "dledger.members"

/* RocketMQ's tuning keys that have no effect here, for config_ignore(). */
extern const char settings_rocketmq_ignored[];

/* Those that have an effect, and a lower maximum than RocketMQ's, for config_cap(). A key that
 * promises to accept certain messages, such as maxMessageSize, is no tuning. */
extern const char settings_rocketmq_capped[];

/* Update settings->config and set settings->style. `exists` may be NULL: there is no data.
 * Errors: STATUS_INVALID_ARGUMENT  logged, with the lines to write instead. */
WARN_UNUSED enum status settings_translate_rocketmq(struct settings *settings,
                                                    bool (*exists)(const char *path),
                                                    const struct log *log);

#endif
