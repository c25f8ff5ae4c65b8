/* An account of unfinished work, as one pass builds it. Private to this folder. */
#ifndef BROKER_CORE_BACKLOGS_BACKLOG_ACCOUNT_H
#define BROKER_CORE_BACKLOGS_BACKLOG_ACCOUNT_H

#include "broker/core/backlogs/backlogs.h"
#include "broker/core/broker.h"

struct queue_floors {
    int64_t kept;       /* The lowest offset of the backlogs that were not refused. */
    int64_t charged;    /* The same of those that the budget pays for. */
    int64_t open;       /* The same of those that have not lapsed. */
    int64_t lapsed_end; /* The others are owed nothing from here on. */
};

struct topic_account {
    struct map_node node;
    uint64_t id;
    uint64_t mean_size;
    uint64_t largest; /* Of its backlogs that the forecast has taken. */
    uint64_t spared_size;
    bool has_floor;
    uint32_t queue_count;
    struct queue_floors queues[];
};

/* Valid when zeroed. */
struct backlog_account {
    struct backlog_limits limits;
    uint64_t known_ms;    /* It covers the messages that were stored before; 0: it is incomplete. */
    uint64_t known_index; /* It covers all messages while this is the last applied entry. */
    struct map backlogs;
    struct map topics; /* struct topic_account by id */
    /* Only the backlogs that retention has reached compete for space, so a burst of new messages
     * displaces nothing. The forecast lets all compete. */
    struct spare_account reached;
    struct spare_account forecast;
    struct buf at_risk; /* Pointers to backlogs. */
    uint64_t spared_size;
    uint64_t transactions_size;
};

/* Returns the owner's backlog, which is added if there is none. */
struct backlog *account_backlog(struct backlog_account *account, const struct work_owner *owner);
/* Returns NULL if the topic has no backlog. */
struct topic_account *account_topic_find(const struct backlog_account *account,
                                         const struct topic *topic);
/* Frees one backlog. Returns false if none was left, and the account is zeroed. */
bool account_shrink(struct backlog_account *account);

/* Call these within store_attempt(). They return false after a miss, and have then changed nothing.
 * The first completes a backlog's figures, and the second takes the backlogs by rising size. */
bool account_measure(struct broker *broker, struct backlog_account *account,
                     struct backlog *backlog);
bool account_judge(struct broker *broker, struct backlog_account *account, struct backlog *backlog);

/* The age up to which an expired transaction of the topic is spared. Accepts NULL. */
uint64_t transactions_spare_ms(const struct broker *broker, const struct topic *topic);

#endif
