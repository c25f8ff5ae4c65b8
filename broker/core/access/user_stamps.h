/* When each part of a user last changed, from feature level 4 on. Pure.
 *
 * The record's member USER_STAMPS maps parts to stamps, which are times of change
 * (broker/machine/items/items.h). A part is a field, a policy type, or a policy type and a
 * resource. A part with a stamp and no content was revoked. A grant or deny changes less than all
 * entries of its resource, so its part also names its actions: "+3 Custom Topic:T" is a grant of
 * Pub and Sub, and "-2 Custom Topic:T" a deny of Sub. A grant for some addresses names them too:
 * "~2 10.0.0.0/8 Custom Topic:T". */
#ifndef BROKER_CORE_ACCESS_USER_STAMPS_H
#define BROKER_CORE_ACCESS_USER_STAMPS_H

#include "broker/core/access/user_record.h"
#include "common/base/buf.h"

#include <jansson.h>

#define USER_STAMPS "stamps"
/* When the user was created. Only a deletion from that time on applies to this user. */
#define PART_BIRTH "born"
#define PART_ALL "all" /* The key of a stamp that is the minimum for every part of the user. */

/* Removes the stamps from a record, which may be NULL, and returns them to the caller, who owns
 * them. A record without stamps counts as written entirely at `item_stamp`. */
json_t *user_stamps_take(json_t *record, uint64_t item_stamp);
/* Appends the record with its stamps, or without them if together they exceed USER_RECORD_MAX. */
void user_stamps_dump(json_t *record, json_t *stamps, struct buf *out);

/* These functions read and raise the stamp (time of change) of one part. `resource` is NULL, or a
 * JSON string if `part` is a policy type. A stamp is never lowered. */
uint64_t user_stamp_of(const json_t *stamps, const char *part, const json_t *resource);
void user_stamp_raise(json_t *stamps, const char *part, const json_t *resource, uint64_t stamp);
/* Raises the stamp of every field and entry in `record` to at least `stamp`. */
void user_stamps_raise_present(json_t *stamps, const json_t *record, uint64_t stamp);
/* Treats each entry of `record` as a grant or a deny, and raises that edit's stamp to at least
 * `stamp`. */
void user_stamps_raise_edits(json_t *stamps, const json_t *record, uint64_t stamp);
uint64_t user_stamps_latest(json_t *stamps);

enum user_edit { EDIT_GRANT = '+', EDIT_DENY = '-', EDIT_PARTIAL_GRANT = '~' };

/* Returns a new copy of the stamps, in which each grant and deny is also split into its single
 * actions. user_stamp_of_edit() needs this form. */
json_t *user_stamps_by_action(json_t *stamps);
/* When one action was last granted or denied on the resource of an entry, or all entries for that
 * resource were replaced. */
uint64_t user_stamp_of_edit(const json_t *by_action, const struct user_entry *at,
                            enum user_edit edit, unsigned action);

/* Returns a new index of the grants that are limited to some source addresses. user_stamp_of_edit()
 * ignores such grants. */
json_t *user_stamps_partial_grants(json_t *stamps);
/* Returns the address-limited grants on an entry's resource, oldest first, or NULL if there are
 * none. Each has `sourceIps`, its set of actions as `bits`, and its `stamp`. Borrows from the
 * index. */
const json_t *user_partial_grants_on(const json_t *index, const struct user_entry *at);

enum { USER_FIELDS = 3 };
const char *user_field_name(size_t index);

#endif
