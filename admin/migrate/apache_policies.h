/* Rewrites a user's policies so that Apache RocketMQ makes the same access decisions as raftmq.
 * Pure. */
#ifndef ADMIN_MIGRATE_APACHE_POLICIES_H
#define ADMIN_MIGRATE_APACHE_POLICIES_H

#include <jansson.h>

/* Returns a new array of policies in which no Allow names an action that a Deny of the same
 * resource and policy also names. That is needed because raftmq lets the Deny win, while Apache may
 * let the Allow win. If a Deny covers only some of an Allow's addresses, there is no such form, and
 * *conflict borrows that resource's name; otherwise it is NULL. */
json_t *apache_policies(const json_t *policies, const char **conflict);

#endif
