/* An entry of the setting `groups`: [ROOM@]NAME[@ID,ID]. Pure. */
#ifndef COMMON_REMOTING_CLUSTER_GROUP_ENTRY_H
#define COMMON_REMOTING_CLUSTER_GROUP_ENTRY_H

#include "common/base/name.h"

/* Returns the entry without its ids, which follow the last '@' if nothing else does. Borrows. */
static inline struct slice group_entry_name(struct slice entry)
{
    size_t at = entry.size;
    while (at > 0 && (entry.data[at - 1] == ',' ||
                      (entry.data[at - 1] >= '0' && entry.data[at - 1] <= '9'))) {
        at--;
    }
    return at > 0 && entry.data[at - 1] == '@' ? slice_of(entry.data, at - 1) : entry;
}

#endif
