/* Makes sure that other groups can learn that this one holds a topic, before a producer hears that
 * a half message of it is stored. Only then may their claims skip this group for other topics.
 *
 * A topic is published once the cluster record has it, or, while the metadata group is down, once
 * every other group has logged a notice. Loop thread only. */
#ifndef BROKER_CORE_TXN_PUBLICATION_H
#define BROKER_CORE_TXN_PUBLICATION_H

#include "broker/core/replication/proposer.h"

struct publication;

/* Borrows the broker. Free it after the broker's requests and proposals have ended. */
struct publication *publication_new(struct broker *broker);
void publication_free(struct publication *publication);
void publication_tick(struct publication *publication);
/* At the end of a turn: releases the responses whose topics are published. */
void publication_turn(struct publication *publication);

/* True without a record, because then every claim asks every group. */
bool publication_covers(const struct broker *broker, struct slice topic);
/* The waiter for a half message. It calls `inner` once the topic is published, or with
 * STATUS_UNKNOWN_OUTCOME if that takes too long. Copies both. */
struct waiter publication_guard(struct broker *broker, struct slice topic, struct waiter inner);

/* Has that group told this one that it holds the topic? */
bool publication_noted(const struct broker *broker, struct slice group, struct slice topic);
enum status process_holder_notice(struct broker *broker, struct request *request);

#endif
