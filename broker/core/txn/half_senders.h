/* Which connection has sent half messages to which topics.
 *
 * A producer group is only a name, and unrelated programs may share it. What a connection has sent
 * tells them apart. This is soft state: a replica learns it from the sends that it receives, and a
 * new connection starts with none. Loop thread only. */
#ifndef BROKER_CORE_TXN_HALF_SENDERS_H
#define BROKER_CORE_TXN_HALF_SENDERS_H

#include "broker/core/channel/channel.h"

/* How likely a producer is to know the outcome of a transaction; the best comes first. */
enum rank {
    RANK_SENDER,       /* It sent that very half message. */
    RANK_SAME_TOPIC,   /* It has sent half messages to that topic. */
    RANK_UNKNOWN,      /* It has sent none in that producer group, as after a restart. */
    RANK_OTHER_TOPICS, /* It has sent half messages only to other topics. */
    RANKS,
};

/* Zero is empty. */
struct half_senders {
    struct map by_channel;
    struct map by_host;
};

void half_senders_close(struct half_senders *senders);

/* The channel has sent a half message of that producer group to that topic. */
void half_senders_note(struct half_senders *senders, const struct channel *channel,
                       struct slice group, struct slice topic);

/* Never RANK_SENDER, which only the message can tell. */
enum rank half_senders_rank(const struct half_senders *senders, const struct channel *channel,
                            struct slice group, struct slice topic);

/* The open connection from that address and port, if it has sent a half message; else NULL. */
struct channel *half_senders_find(const struct half_senders *senders,
                                  const struct channels *channels, struct host host);

/* Two members of a producer group that no chain of common topics connects. */
struct unrelated_senders {
    const struct channel *one;
    const struct channel *other;
    uint64_t samples; /* Half messages per topic, of the side that has sent fewer. */
};

/* False if there are none, or too many members to tell. Adds its work to *steps. */
bool half_senders_find_unrelated(const struct half_senders *senders,
                                 const struct client_group *producers, size_t *steps,
                                 struct unrelated_senders *found);

/* Forget the connections that have closed. Takes time in proportion to all that have sent. */
void half_senders_sweep(struct half_senders *senders, const struct channels *channels);

#endif
