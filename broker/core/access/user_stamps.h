/* When each part of a user last changed, from feature level 4 on. Pure.
 *
 * The record's member USER_STAMPS maps parts to stamps (broker/machine/items.h). A part is a field,
 * a policy type, or a policy type and a resource. A part with a stamp and no content was revoked.
 */
#ifndef BROKER_CORE_ACCESS_USER_STAMPS_H
#define BROKER_CORE_ACCESS_USER_STAMPS_H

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
uint64_t user_stamps_latest(json_t *stamps);

enum { USER_FIELDS = 3 };
const char *user_field_name(size_t index);

#endif
