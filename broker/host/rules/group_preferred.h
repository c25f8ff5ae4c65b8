/* Who should lead a group when all are well: a rule over what every replica knows alike. Pure. */
#ifndef BROKER_HOST_RULES_GROUP_PREFERRED_H
#define BROKER_HOST_RULES_GROUP_PREFERRED_H

#include "broker/core/config/settings.h"
#include "common/remoting/cluster/group_intent.h"
#include "raft-glue/replica_host.h"

/* Group number n (its place in `groups`, from 0) prefers the n-th of its voters, by id and round
 * again, so that groups spread over the nodes. Only the voters in the log count: `nodes` differs
 * between servers once some were replaced, and two that disagreed would hand the group to each
 * other for ever. 0: there is no voter. */
uint64_t group_preferred_member(const struct replica_view *view, uint32_t number);

/* intent_compare() for the voters of this view. The topology may be NULL. */
struct intent_gap group_intent_gap(const struct replica_view *view, const struct topology *topology,
                                   const struct group_settings *group);

/* The leader that the topology (or NULL) names, if that is a voter; else the first rule. The
 * metadata group has no such default, since moving its leader gains nothing. */
uint64_t group_preferred_leader(const struct replica_view *view, const struct topology *topology,
                                const struct group_settings *group);

/* Could this member lead at once: a voter, connected, heard of, not drained, and with all that was
 * committed a moment ago? Under load it never has all; a transfer waits for what is on its way. */
bool group_member_ready(const struct replica_member_view *member, uint64_t committed,
                        uint32_t election_timeout_ms);

#endif
