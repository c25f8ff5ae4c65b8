/* How a new entry combines with a user's entries for the same resource and policy. Pure.
 *
 * A Deny adds to them. An Allow replaces the Allow entries, and lifts the Deny entries only for its
 * own actions and addresses. So neither allows anything that it does not name. */
#ifndef BROKER_CORE_ACCESS_ENTRY_EDIT_H
#define BROKER_CORE_ACCESS_ENTRY_EDIT_H

#include "common/base/buf.h"

#include <jansson.h>
#include <stdbool.h>

bool entry_denies(const json_t *entry);
/* A set of enum acl_action. */
unsigned entry_actions(const json_t *entry);
/* A new entry that differs only in its actions. */
json_t *entry_copy(const json_t *entry, unsigned actions);

/* Appends an entry's networks, separated by commas. */
void entry_put_networks(const json_t *entry, struct buf *out);
/* Does an entry apply at all addresses of another? */
bool entry_covers(const json_t *entry, const json_t *other);

/* Takes the actions and addresses of an Allow out of an array of Deny entries. One whose rest would
 * need too many networks stays whole. */
void denies_lift(json_t *denies, const json_t *allow);

/* `entries` is a policy's array. All entries are valid, with resources in one spelling. Borrows
 * `entry`. Returns NULL, or a static sentence; the array is then partly edited. */
const char *entries_combine(json_t *entries, const json_t *entry);

#endif
