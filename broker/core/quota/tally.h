/* What each user has open, waiting or created in a broker group.
 *
 * The replicated state does not say whose a message or a topic is, so the leader keeps track. It
 * saves each tally as an item (ITEM_TALLY) shortly after it grows, and its successor goes on from
 * there. Transactions, topics and consumer groups are listed and checked against the state; delays
 * are only counted by their due time. Leader only; loop thread only. */
#ifndef BROKER_CORE_QUOTA_TALLY_H
#define BROKER_CORE_QUOTA_TALLY_H

#include "broker/core/quota/quota_table.h"
#include "broker/machine/operation.h"

struct broker;
struct tally;

/* A zeroed one is empty. */
struct tallies {
    struct map users;    /* struct tally, in the order in which the next ticks visit them. */
    struct map holdings; /* Of all users, in the order in which they are checked next. */
};

/* Forget everything that is in memory. It stays usable. */
void tallies_clear(struct tallies *tallies);

/* Loads it on first use. Valid until the next tick or tallies_clear(). */
struct tally *tally_of(struct broker *broker, struct tallies *tallies, struct slice user);
/* Whether tally_of() would find anything. */
bool tally_exists(const struct broker *broker, const struct tallies *tallies, struct slice user);

/* `limit` is QUOTA_TRANSACTIONS or a later one. */
uint64_t tally_count(const struct broker *broker, struct tally *tally, enum quota_limit limit);

/* A half message was stored there. */
void tally_add_transaction(struct broker *broker, struct tallies *tallies, struct tally *tally,
                           uint64_t position);
/* It counts until it is due, and for up to a sixteenth of its delay or 128 ms longer. */
void tally_add_delay(const struct broker *broker, struct tally *tally, struct delay delay);
/* A topic (QUOTA_TOPICS) or consumer group (QUOTA_GROUPS) is about to be proposed. */
void tally_add_name(struct broker *broker, struct tallies *tallies, struct tally *tally,
                    enum quota_limit limit, struct slice name);
/* Whether it counts for some user already. */
bool tallies_have_name(const struct tallies *tallies, enum quota_limit limit, struct slice name);

/* For each applied operation: what it has ended stops counting at once. */
void tallies_on_result(struct broker *broker, struct tallies *tallies,
                       const struct operation *operation);
/* A bounded step of finding what has ended otherwise, and of saving. */
void tallies_tick(struct broker *broker, struct tallies *tallies);

#endif
