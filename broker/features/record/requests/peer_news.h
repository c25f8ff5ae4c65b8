/* While the cluster record does not respond, a broker group that has been away asks other broker
 * groups for the users and deletions that it has missed (RAFTMQ_NEWS). Loop thread only. */
#ifndef BROKER_FEATURES_RECORD_REQUESTS_PEER_NEWS_H
#define BROKER_FEATURES_RECORD_REQUESTS_PEER_NEWS_H

#include "broker/core/channel/request.h"

/* Asks other broker groups for missed changes. Call it only on a leader that has a topology.
 * *running counts the peers whose changes are not applied yet, and must outlive the broker's
 * requests and proposals. */
void peer_news_ask(struct broker *broker, size_t *running);

#endif
