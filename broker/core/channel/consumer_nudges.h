/* Makes consumers behind a load balancer drop their connections to a node that has gone silent.
 *
 * A pull on such a connection waits for 30 seconds. But a rebalance sends a synchronous request,
 * and when that times out, the Java client closes the connection and pulls on a new one. So a new
 * leader makes its consumers rebalance. It does so repeatedly, because each rebalance asks only one
 * random broker group. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_CONSUMER_NUDGES_H
#define BROKER_CORE_CHANNEL_CONSUMER_NUDGES_H

struct broker;

enum { NUDGE_PERIOD_MS = 250, NUDGE_SPAN_MS = 10000 };

void consumer_nudges_tick(struct broker *broker);

#endif
