/* One list for each name, so that work on a topic or a consumer group need not walk the readers of
 * all others. The lists are a struct map, which is valid when zeroed. Their order differs between
 * replicas. Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_NAME_LISTS_H
#define BROKER_MACHINE_ITEMS_NAME_LISTS_H

#include "common/base/map.h"

/* Copies the name. The caller owns `link`. */
void name_lists_add(struct map *lists, struct slice name, struct list *link);
/* Accepts a link that is in no list. */
void name_lists_remove(struct map *lists, struct list *link);
/* Returns the head of the name's list, or NULL if that is empty. */
const struct list *name_lists_find(const struct map *lists, struct slice name);
/* Frees the heads without touching the links. */
void name_lists_close(struct map *lists);

#endif
