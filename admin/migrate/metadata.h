/* Gives every broker of one cluster the users, consumer groups, topics and request modes of the
 * other, and an offset wherever a consumer group has none. Existing items are kept, so a repeated
 * copy is harmless. */
#ifndef ADMIN_MIGRATE_METADATA_H
#define ADMIN_MIGRATE_METADATA_H

#include "admin/migrate/sides.h"

enum { METADATA_PARTS = SURVEY_CONFIG | SURVEY_METADATA | SURVEY_USERS | SURVEY_OFFSETS };

/* Both clusters must have been read with METADATA_PARTS, and `to` also with SURVEY_QUEUES.
 *
 * Returns a new array of {broker, kind, name, result, detail}. The result is "created" or "failed"
 * for a new item, "differs" for an existing item that is different, and "kept" for one that cannot
 * be compared. With `dry`, nothing is sent, and new items are "missing". */
json_t *metadata_copy(const struct side *from, struct side *to, bool dry);

/* Counts the rows from metadata_copy() that have this result. */
size_t metadata_count(const json_t *rows, const char *result);

#endif
