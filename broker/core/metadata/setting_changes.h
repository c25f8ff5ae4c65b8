/* What a broker group does when a run-time setting changes, beyond reading the new value: it logs
 * the change, and keeps its routes and the template topic TBW102 in step. Loop thread only. */
#ifndef BROKER_CORE_METADATA_SETTING_CHANGES_H
#define BROKER_CORE_METADATA_SETTING_CHANGES_H

#include "broker/machine/machine.h"

struct broker;

/* Brings broker->live up to date. Call on each tick, and when the state machine has been
 * replaced. */
void setting_changes_follow(struct broker *broker);

/* Call for each applied operation, before its waiter is called. */
void setting_changes_on_result(struct broker *broker, const struct operation *operation);

/* A topic's permission as routes show it. */
int32_t setting_changes_routed_permission(const struct broker *broker, const struct topic *topic);

#endif
