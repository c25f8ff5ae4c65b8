/* Withdraws topics: takes them off this broker group without losing messages (decision 0061).
 *
 * A topic with the attribute withdraw.grace is being withdrawn. Its configuration shows the current
 * step, so any leader can continue:
 *
 *   read queues only    producers learn the new route, until the grace period has passed
 *   no queues           apply rejects sends; wait until everything is consumed
 *   no queues, no perm  the nameservers learn of that; then delete the topic
 *
 * Each step is logged as a compare-and-set on the topic's item, so it cannot undo a later change.
 * Loop thread only. */
#ifndef BROKER_CORE_MANAGE_WITHDRAWALS_H
#define BROKER_CORE_MANAGE_WITHDRAWALS_H

#include "broker/machine/machine.h"

struct broker;
struct withdrawals;

struct withdrawals *withdrawals_new(void);
/* Accepts NULL. */
void withdrawals_free(struct withdrawals *withdrawals);

void withdrawals_on_topic_changed(struct broker *broker, const struct topic *topic);
void withdrawals_on_leading(struct broker *broker);
/* Call every BROKER_TICK_MS. */
void withdrawals_tick(struct broker *broker);

#endif
