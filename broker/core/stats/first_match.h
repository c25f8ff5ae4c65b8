/* A consumer commits the offset after the last message that it has finished. With a filter, the
 * message that blocks it may lie further on. Loop thread only. */
#ifndef BROKER_CORE_STATS_FIRST_MATCH_H
#define BROKER_CORE_STATS_FIRST_MATCH_H

#include "broker/machine/machine.h"

struct broker;
struct tag_filter;

/* Returns an offset from `from` on, before which no message passes the tags. It is that of the
 * first match, unless the search has reached `end`, its bound, a gap, or an index that cannot be
 * read. Call it within store_attempt() or a store probe. */
int64_t tags_first_match(struct machine *machine, const struct tag_filter *tags,
                         const struct queue *queue, int64_t from, int64_t end);

/* Returns the first offset from `from` on that passes the tags of the group's subscription. Returns
 * `from` if the group has no tags, its members' filters differ, no match is near, or the index
 * cannot be read. Call it within store_attempt() or a store probe. */
int64_t first_match(struct broker *broker, struct slice group, const struct queue *queue,
                    int64_t from);

#endif
