/* Which connection has sent half messages to which topics.
 *
 * A producer group is only a name, and unrelated programs may share it. The topics to which a
 * connection has sent tell them apart. This is not replicated: a replica learns it from the sends
 * that it receives, and a new connection starts with no topics. Loop thread only. */
#ifndef BROKER_CORE_TXN_HALF_SENDERS_H
#define BROKER_CORE_TXN_HALF_SENDERS_H

#include "broker/core/channel/channel.h"

/* How likely a producer is to know the outcome of a transaction; the best comes first. */
enum rank {
    RANK_SENDER,     /* The producer sent this very half message. */
    RANK_SAME_TOPIC, /* The producer has sent half messages to the transaction's topic. */
    /* The producer has sent no half message in this producer group, as after a restart. */
    RANK_UNKNOWN,
    RANK_OTHER_TOPICS, /* The producer has sent half messages only to other topics. */
    RANKS,
};

/* A zeroed struct is empty and valid. */
struct half_senders {
    struct map by_channel;
    struct map by_host;
};

void half_senders_close(struct half_senders *senders);

/* Records that the channel has sent a half message of this producer group to this topic. */
void half_senders_note(struct half_senders *senders, const struct channel *channel,
                       struct slice group, struct slice topic);

/* Rates how likely the channel's producer is to know about transactions on this topic. It never
 * returns RANK_SENDER, because only a half message identifies its sender. */
enum rank half_senders_rank(const struct half_senders *senders, const struct channel *channel,
                            struct slice group, struct slice topic);

/* Whether the connection has sent any half message. */
bool half_senders_has(const struct half_senders *senders, const struct channel *channel);

/* Returns the open connection from this address and port if it has sent a half message, or else
 * NULL. */
struct channel *half_senders_find(const struct half_senders *senders,
                                  const struct channels *channels, struct host host);

/* Two members of a producer group that seem to be different applications: they share no topic, not
 * even indirectly through other members. */
struct unrelated_senders {
    const struct channel *one;
    const struct channel *other;
    /* The strength of the evidence: half messages per topic, sent by the less active of the two
     * sets of members. */
    uint64_t samples;
};

/* Looks for two members of a producer group that send to unrelated topics. Returns false if there
 * are none, or too many members to tell. Adds the work that it did to *steps. */
bool half_senders_find_unrelated(const struct half_senders *senders,
                                 const struct client_group *producers, size_t *steps,
                                 struct unrelated_senders *found);

/* Forgets the connections that have closed. It visits every connection that has sent a half
 * message. */
void half_senders_sweep(struct half_senders *senders, const struct channels *channels);

#endif
