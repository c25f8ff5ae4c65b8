/* Makes consumers behind a load balancer drop their connections to a node that has gone silent.
 *
 * A pull on such a connection waits for 30 seconds. But a rebalance sends a synchronous request,
 * and when that times out, the Java client closes the connection and pulls on a new one. So a new
 * leader makes its consumers rebalance. It does so repeatedly, because each rebalance asks only one
 * random broker group. Loop thread only. */
#ifndef BROKER_CORE_CHANNEL_CONSUMER_NUDGES_H
#define BROKER_CORE_CHANNEL_CONSUMER_NUDGES_H

#include <stdint.h>

struct broker;

enum { NUDGE_PERIOD_MS = 250, NUDGE_SPAN_MS = 10000 };

/* Nudges from `delay_ms` on, leader or not. Call when this host has got a floating address: its
 * kernel resets an old connection as soon as the consumer writes to it. That serves the consumers
 * behind NAT or a stateful firewall, which drop tickles. */
void consumer_nudges_begin(struct broker *broker, uint64_t delay_ms);
void consumer_nudges_tick(struct broker *broker);

#endif
