/* Quotas: the checks that processors make, and the events that keep them current.
 *
 * A limit counts for each broker group, at its leader: a follower relays every request that a limit
 * applies to. Only connections count at each replica. Loop thread only.
 *
 * A check returns STATUS_OK if the processor is to go on. Anything else is the processor's result:
 * STATUS_PENDING if the request was relayed, is held and will be dispatched again, or will be
 * rejected later; else an error with a remark. */
#ifndef BROKER_CORE_QUOTA_QUOTAS_H
#define BROKER_CORE_QUOTA_QUOTAS_H

#include "broker/core/quota/quota_table.h"
#include "broker/core/replication/proposer.h"

enum {
    /* A client's three attempts, two of them rejected, take 2 s of its 3 s. */
    QUOTA_DELAY_MAX_MS = 1000,
    QUOTA_REJECTION_DELAY_MS = 500,
    /* For the send that is next after a large one. Three attempts then take the whole 3 s. */
    QUOTA_NEXT_DELAY_MAX_MS = 2000,
};

struct quotas *quotas_new(void);
/* Respond to what is held. Comes before the proposer closes, and quotas_free() after it. */
void quotas_stop(struct broker *broker);
void quotas_free(struct quotas *quotas);

void quotas_on_result(struct broker *broker, const struct operation *operation);
void quotas_on_deposed(struct broker *broker);
void quotas_turn(struct broker *broker);
void quotas_tick(struct broker *broker);

/* A valid send. Borrows. */
struct quota_send {
    struct slice topic;
    uint32_t messages;
    size_t bytes;
    bool creates_topic;
    bool half;
    struct delay delay;
    struct slice user; /* For whom another broker group sends; empty: the channel's user. */
};

WARN_UNUSED enum status quota_admit_send(struct broker *broker, struct request *request,
                                         const struct quota_send *send);
/* The waiter with which an admitted half or delayed message is to be proposed; it calls `inner`. */
struct waiter quota_watch_send(struct broker *broker, const struct request *request,
                               const struct quota_send *send, struct waiter inner);

/* A pull, pop or peek. */
WARN_UNUSED enum status quota_admit_fetch(struct broker *broker, struct request *request,
                                          struct slice group, struct slice topic);
/* Its response has these messages. */
void quota_count_fetched(struct broker *broker, const struct reply_to *to, const struct name *group,
                         const struct name *topic, uint32_t messages, uint64_t bytes);

/* A request is about to propose these topics (QUOTA_TOPICS) or consumer groups (QUOTA_GROUPS), of
 * which some may exist. The names are valid. */
WARN_UNUSED enum status quota_admit_creation(struct broker *broker, struct request *request,
                                             enum quota_limit limit, const struct slice *names,
                                             size_t count);
/* The same for a consumer group that the present request creates by using it. False on a follower
 * if a limit applies: the leader decides. */
WARN_UNUSED bool quota_allows_group(struct broker *broker, struct slice name);
/* Whether the present request must create this system group like any other, so that it counts. */
bool quota_counts_system_group(const struct broker *broker, struct slice name);

/* An authenticated request: its connection counts for that user from now on. */
WARN_UNUSED enum status quota_admit_connection(struct broker *broker, struct request *request);
void quota_on_channel_closed(struct channel *channel);

enum status process_set_quota(struct broker *broker, struct request *request);
enum status process_list_quotas(struct broker *broker, struct request *request);

#endif
