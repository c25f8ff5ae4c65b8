/* A tally counts one user's open transactions, waiting delayed messages, topics and consumer groups
 * in a broker group.
 *
 * The replicated state does not record who owns a message or a topic, so the leader keeps track. It
 * saves each tally as an item (ITEM_TALLY) shortly after it grows, and the next leader continues
 * from there. Transactions, topics and consumer groups are listed and checked against the state;
 * delays are only counted by their due time. Leader only; loop thread only. */
#ifndef BROKER_CORE_QUOTA_TALLY_H
#define BROKER_CORE_QUOTA_TALLY_H

#include "broker/core/quota/quota_table.h"
#include "broker/machine/operation.h"

struct broker;
struct tally;

/* Valid and empty when zeroed. */
struct tallies {
    /* Each user's struct tally, in the order in which the next ticks visit them. */
    struct map users;
    /* All users' transactions, topics and consumer groups, in the order in which they are next
     * checked. */
    struct map holdings;
};

/* Forgets all tallies that are in memory. `tallies` stays usable. */
void tallies_clear(struct tallies *tallies);

/* Returns the user's tally, loading it on first use. Valid until the next tick or
 * tallies_clear(). */
struct tally *tally_of(struct broker *broker, struct tallies *tallies, struct slice user);
/* Whether the user has a tally, in memory or saved in the state. */
bool tally_exists(const struct broker *broker, const struct tallies *tallies, struct slice user);

/* The user's count for `limit`, which is QUOTA_TRANSACTIONS or a later one. */
uint64_t tally_count(const struct broker *broker, struct tally *tally, enum quota_limit limit);

/* Counts the half message that was stored at `position`. */
void tally_add_transaction(struct broker *broker, struct tallies *tallies, struct tally *tally,
                           uint64_t position);
/* Counts a delayed message until it is due, and for up to a sixteenth of its delay or 128 ms
 * longer. */
void tally_add_delay(const struct broker *broker, struct tally *tally, struct delay delay);
/* Counts a topic (QUOTA_TOPICS) or consumer group (QUOTA_GROUPS) that is about to be proposed. */
void tally_add_name(struct broker *broker, struct tallies *tallies, struct tally *tally,
                    enum quota_limit limit, struct slice name);
/* Whether the topic or consumer group already counts against some user's quota. */
bool tallies_have_name(const struct tallies *tallies, enum quota_limit limit, struct slice name);

/* Call for each applied operation, so that whatever it has resolved or deleted stops counting at
 * once. */
void tallies_on_result(struct broker *broker, struct tallies *tallies,
                       const struct operation *operation);
/* Does a bounded step of work: drops counted things that have ended unnoticed, and saves changed
 * tallies. */
void tallies_tick(struct broker *broker, struct tallies *tallies);

#endif
