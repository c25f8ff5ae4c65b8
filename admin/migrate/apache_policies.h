/* A user's policies in the form in which Apache RocketMQ decides as raftmq does. Pure. */
#ifndef ADMIN_MIGRATE_APACHE_POLICIES_H
#define ADMIN_MIGRATE_APACHE_POLICIES_H

#include <jansson.h>

/* Between two entries for one resource raftmq lets the Deny win, and Apache may let the Allow win.
 * So the result, a new array, allows no action that a Deny of the same resource and policy names.
 * *conflict borrows the resource for which that cannot be said, because the Deny holds only for
 * some of the Allow's addresses; otherwise it is NULL. */
json_t *apache_policies(const json_t *policies, const char **conflict);

#endif
