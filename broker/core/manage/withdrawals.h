/* Takes topics off this broker group (docs/decisions/0061).
 *
 * A topic with the attribute withdraw.grace is being withdrawn. Its configuration shows the step,
 * so any leader can go on:
 *
 *   read queues           producers learn the route, until the grace has passed
 *   no queues             apply rejects sends; wait until nothing remains
 *   no queues, no perm    nameservers hear of that; then delete the topic
 *
 * Each step is logged as a swap of the topic's item, so it cannot undo a later change. Loop thread
 * only. */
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
/* Every BROKER_TICK_MS. */
void withdrawals_tick(struct broker *broker);

#endif
