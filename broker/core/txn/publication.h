/* Makes sure that other broker groups can learn that this one holds a topic, before a producer
 * hears that a half message on that topic is stored. Only this guarantee lets them skip this group
 * when they look for duplicates on other topics.
 *
 * A topic is "published" once the cluster record has it, or, while the metadata group is down, once
 * every other broker group has logged a notice of it. Loop thread only. */
#ifndef BROKER_CORE_TXN_PUBLICATION_H
#define BROKER_CORE_TXN_PUBLICATION_H

#include "broker/core/replication/proposer.h"

struct publication;

/* Borrows the broker. Free the result only after the broker's requests and proposals have ended. */
struct publication *publication_new(struct broker *broker);
void publication_free(struct publication *publication);
void publication_tick(struct publication *publication);
/* Sends the held responses to half messages whose topics other broker groups can now learn of. Call
 * it at the end of each loop iteration. */
void publication_turn(struct publication *publication);

/* Whether other broker groups can learn that this one holds the topic. Always true without a
 * cluster record, because every group is then asked about duplicates. */
bool publication_covers(const struct broker *broker, struct slice topic);
/* Wraps the waiter of a half message, so that `inner` is called only once other broker groups can
 * learn of the topic. If that takes too long, `inner` gets STATUS_UNKNOWN_OUTCOME. Copies both
 * arguments. */
struct waiter publication_guard(struct broker *broker, struct slice topic, struct waiter inner);

/* Whether the named broker group has notified this one that it holds the topic. */
bool publication_noted(const struct broker *broker, struct slice group, struct slice topic);
enum status process_holder_notice(struct broker *broker, struct request *request);

#endif
