/* When each part of a user last changed, from feature level 4 on. Pure.
 *
 * The record's member USER_STAMPS maps parts to stamps (broker/machine/items/items.h). A part is a
 * field, a policy type, or a policy type and a resource. A part with a stamp and no content was
 * revoked. A grant or deny changes less than all entries of its resource, so its part also names
 * its actions: "+3 Custom Topic:T" is a grant of Pub and Sub, and "-2 Custom Topic:T" a deny of
 * Sub. A grant for some addresses names them too: "~2 10.0.0.0/8 Custom Topic:T".
 */
#ifndef BROKER_CORE_ACCESS_USER_STAMPS_H
#define BROKER_CORE_ACCESS_USER_STAMPS_H

#include "broker/core/access/user_record.h"
#include "common/base/buf.h"

#include <jansson.h>

#define USER_STAMPS "stamps"
#define PART_BIRTH "born" /* A deletion from then on means this user. */
#define PART_ALL "all"    /* No part is older. */

/* Takes the stamps out of a record, which may be NULL. One without them was written as a whole at
 * `item_stamp`. The caller owns the result. */
json_t *user_stamps_take(json_t *record, uint64_t item_stamp);
/* Appends the record with its stamps, or without them if both exceed USER_RECORD_MAX. */
void user_stamps_dump(json_t *record, json_t *stamps, struct buf *out);

/* `resource` is NULL, or a JSON string if `part` is a policy type. Raising never lowers. */
uint64_t user_stamp_of(const json_t *stamps, const char *part, const json_t *resource);
void user_stamp_raise(json_t *stamps, const char *part, const json_t *resource, uint64_t stamp);
/* Raises every field and entry that `record` has. */
void user_stamps_raise_present(json_t *stamps, const json_t *record, uint64_t stamp);
/* Raises the grant or deny that each entry of `record` stands for. */
void user_stamps_raise_edits(json_t *stamps, const json_t *record, uint64_t stamp);
uint64_t user_stamps_latest(json_t *stamps);

enum user_edit { EDIT_GRANT = '+', EDIT_DENY = '-', EDIT_PARTIAL_GRANT = '~' };

/* New stamps for user_stamp_of_edit(), in which each grant and deny counts for each action. */
json_t *user_stamps_by_action(json_t *stamps);
/* When one action was last granted or denied on the resource of an entry, or all entries for that
 * resource were replaced. */
uint64_t user_stamp_of_edit(const json_t *by_action, const struct user_entry *at,
                            enum user_edit edit, unsigned action);

/* A new index of the grants for some addresses, which user_stamp_of_edit() does not count. */
json_t *user_stamps_partial_grants(json_t *stamps);
/* Those on the resource of an entry, oldest first; NULL if there are none. Each has `sourceIps`,
 * its set of actions as `bits`, and its `stamp`. Borrows from the index. */
const json_t *user_partial_grants_on(const json_t *index, const struct user_entry *at);

enum { USER_FIELDS = 3 };
const char *user_field_name(size_t index);

#endif
