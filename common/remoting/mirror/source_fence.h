/* The settings by which a cut-over stops an Apache broker (docs/decisions/0073), for the mirror
 * engine and for `raftmq migrate unfence`.
 *
 * Before the engine changes any, it puts a note into the key-value configuration of the source's
 * nameservers, under FENCE_NAMESPACE and the broker's name, so that the fence can be undone without
 * raftmq: {"timeMs", "position", "switching", "members": {address: {key: old value}}}. "position"
 * is the `since` of last_commits.h. With "switching", the broker group may have begun to serve.
 * Pure; any thread. */
#ifndef COMMON_REMOTING_MIRROR_SOURCE_FENCE_H
#define COMMON_REMOTING_MIRROR_SOURCE_FENCE_H

#include <stdbool.h>

#define FENCE_NAMESPACE "RAFTMQ_FENCE"
/* A cut-over claims a source whose fence has no owner by a consumer group of such a name. */
#define FENCE_CLAIM_PREFIX "RAFTMQ_CUTOVER_"
#define FENCE_CHECK_BACKS "transactionTimeOut"
#define FENCE_SENDS "startAcceptSendRequestTimeStamp"
#define FENCE_REVIVALS "reviveScanTime"
#define FENCE_ROLE "brokerRole"
#define FENCE_BATCH_INTERVAL "transactionOpBatchInterval"
#define FENCE_YEAR_2100 "4102444800000"

/* They are set in this order, and undone in the opposite one, each by a request of its own. */
enum fence_level {
    LEVEL_HOLD,  /* Background work waits or is done at once, so that LEVEL_STOP loses none. */
    LEVEL_CLOSE, /* Sends are rejected, but transactions can still be decided. */
    LEVEL_STOP,  /* Nothing is stored any more. */
};

/* A version that lacks a key does not need it. */
struct fence_setting {
    const char *key;
    const char *value;
    const char *usual; /* Apache's default. */
    enum fence_level level;
    bool everywhere; /* Also on replicas that may be elected. */
};

enum { FENCE_SETTING_COUNT = 8 };
extern const struct fence_setting fence_settings[FENCE_SETTING_COUNT];

#endif
