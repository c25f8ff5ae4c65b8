/* One list for each topic name, so that work on a topic need not walk the readers of all others.
 * The lists are a struct map, which is valid when zeroed. Their order differs between replicas.
 * Loop thread only. */
#ifndef BROKER_MACHINE_ITEMS_TOPIC_LISTS_H
#define BROKER_MACHINE_ITEMS_TOPIC_LISTS_H

#include "common/base/map.h"

/* Copies the name. The caller owns `link`. */
void topic_lists_add(struct map *lists, struct slice topic, struct list *link);
/* Accepts a link that is in no list. */
void topic_lists_remove(struct map *lists, struct list *link);
/* Returns the head of the topic's list, or NULL if that is empty. */
const struct list *topic_lists_find(const struct map *lists, struct slice topic);
/* Frees the heads without touching the links. */
void topic_lists_close(struct map *lists);

#endif
