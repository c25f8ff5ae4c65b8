/* An account of unfinished work, as one pass builds it. Private to this folder. */
#ifndef BROKER_CORE_BACKLOGS_BACKLOG_ACCOUNT_H
#define BROKER_CORE_BACKLOGS_BACKLOG_ACCOUNT_H

#include "broker/core/backlogs/backlogs.h"
#include "broker/core/broker.h"

struct queue_floors {
    int64_t kept;       /* The lowest offset of all backlogs. */
    int64_t open;       /* The same of those that have not lapsed. */
    int64_t lapsed_end; /* The others are owed nothing from here on. */
};

/* Estimated bytes of unfinished messages. Each counts once, however many groups it is owed to. */
struct owed_sizes {
    uint64_t all;
    uint64_t trimmed;  /* Those that the log no longer has. */
    uint64_t unpacked; /* Those that only the log has. */
};

struct topic_account {
    struct map_node node;
    uint64_t id;
    struct owed_sizes sizes;
    uint32_t queue_count;
    struct queue_floors queues[];
};

/* Valid when zeroed. */
struct backlog_account {
    struct backlog_limits limits;
    uint64_t known_ms;    /* It covers the messages that were stored before; 0: it is incomplete. */
    uint64_t known_index; /* It covers all messages while this is the last applied entry. */
    struct map backlogs;
    struct map topics;  /* struct topic_account by id */
    struct buf at_risk; /* Pointers to backlogs, as the next. */
    struct buf filling;
    struct owed_sizes sizes;
    uint64_t transactions_size;
};

/* Returns the owner's backlog, which is added if there is none. */
struct backlog *account_backlog(struct backlog_account *account, const struct work_owner *owner);
/* Returns NULL if the topic has no backlog. */
struct topic_account *account_topic_find(const struct backlog_account *account,
                                         const struct topic *topic);
/* Frees one backlog. Returns false if none was left, and the account is zeroed. */
bool account_shrink(struct backlog_account *account);

/* Completes a backlog's figures, and lowers its topic's floors. `former` are the sizes of the last
 * account. Call it within store_attempt(); after a miss it returns false, and has changed nothing.
 */
bool account_take(struct broker *broker, struct backlog_account *account, struct backlog *backlog,
                  const struct owed_sizes *former);

/* The age up to which an expired transaction of the topic is spared. Accepts NULL. */
uint64_t transactions_spare_ms(const struct broker *broker, const struct topic *topic);

#endif
