/* The state of quotas in one replica: which limits apply to whom, and how much each has used.
 * Private to this folder. Loop thread only. */
#ifndef BROKER_CORE_QUOTA_ACCOUNTS_H
#define BROKER_CORE_QUOTA_ACCOUNTS_H

#include "broker/core/quota/bucket.h"
#include "broker/core/quota/tally.h"
#include "broker/core/quota/throttle.h"

/* What one user, topic or consumer group uses. It lasts while it is in use, and a minute longer. */
struct account {
    struct map_node node;
    struct quota_key key;
    struct bucket buckets[QUOTA_RATES];
    /* Connections; and half and delayed messages that are proposed but not yet applied. */
    uint64_t pinned[QUOTA_LIMITS];
    uint64_t delayed; /* Requests. */
    uint64_t rejected;
    uint64_t used_ms; /* Monotonic. */
};

struct quotas {
    struct quota_table table;
    struct map accounts;
    struct tallies tallies;
    struct throttle throttle;
};

/* The limits that apply to one name. Borrows the name and, until the next request, the table. */
struct subject {
    enum quota_scope scope;
    struct slice name;
    const struct quota *own;      /* NULL: there is none. */
    const struct quota *fallback; /* The default; NULL: none applies. */
};

/* Brings the table up to date. False if there is no quota at all. */
bool quotas_in_force(const struct broker *broker);

struct subject subject_named(const struct broker *broker, enum quota_scope scope,
                             struct slice name);
/* Without limits if the channel is NULL or has no user. */
struct subject subject_of_user(const struct broker *broker, const struct channel *channel);
/* QUOTA_UNLIMITED if there is none. */
int64_t subject_limit(const struct subject *subject, enum quota_limit limit);

/* NULL if it has none. */
struct account *account_find(const struct broker *broker, const struct subject *subject);
/* Makes one on first use. Valid until the next tick, or while anything is pinned in it. */
struct account *account_of(struct broker *broker, const struct subject *subject);

/* The present value of a count other than QUOTA_CONNECTIONS. Leader only. */
uint64_t subject_count(struct broker *broker, const struct subject *subject,
                       enum quota_limit limit);

/* Count a request that the subject's quota has delayed or rejected. */
void subject_note_delay(struct broker *broker, const struct subject *subject, uint64_t delay_ms);
void subject_note_rejection(struct broker *broker, const struct subject *subject);

#endif
