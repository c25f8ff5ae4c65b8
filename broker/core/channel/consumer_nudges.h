/* Gets consumers behind a load balancer off their connections to a silent node.
 *
 * A pull on such a connection waits for 30 seconds. A rebalance sends a synchronous request, and
 * when that times out, Java closes the connection and pulls on a new one. So a new leader makes its
 * consumers rebalance, and repeats that, since each rebalance asks only one random broker group.
 * Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_CONSUMER_NUDGES_H
#define BROKER_CORE_CHANNEL_CONSUMER_NUDGES_H

struct broker;

enum { NUDGE_PERIOD_MS = 250, NUDGE_SPAN_MS = 10000 };

void consumer_nudges_tick(struct broker *broker);

#endif
