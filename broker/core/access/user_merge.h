/* Merging copies of a user that changed apart (docs/decisions/0093). Pure. */
#ifndef BROKER_CORE_ACCESS_USER_MERGE_H
#define BROKER_CORE_ACCESS_USER_MERGE_H

#include "common/base/buf.h"

struct user_copy {
    uint64_t stamp;      /* Of its item. */
    struct slice record; /* Empty: deleted. */
};

/* Appends the record that has the later of each part, or nothing if the user is deleted, and
 * returns its item's stamp. The order of the copies does not matter. */
uint64_t user_merge(struct user_copy a, struct user_copy b, struct buf *out);

/* Removes the stamps from a record, for a peer below feature level 4. */
void user_strip_stamps(struct buf *record);

#endif
