/* Metric values by consumer group and topic, with a bound on the number of names. Values of further
 * names are added up under SERIES_OTHER, so sums stay exact. Not thread-safe. */
#ifndef BROKER_CORE_STATS_SERIES_H
#define BROKER_CORE_STATS_SERIES_H

#include "common/base/buf.h"
#include "common/base/map.h"

/* The name of the overflow row. No valid topic or consumer group has this name. */
#define SERIES_OTHER "(other)"

enum { SERIES_VALUES = 6 };

/* A zeroed table is empty. */
struct series {
    struct map rows;
    size_t max;
    /* Caches the last row used, because consecutive messages mostly share their topic. */
    struct series_entry *last;
};

struct series_row {
    struct slice group; /* The consumer group. Either this name or the topic may be empty. */
    struct slice topic;
    uint64_t values[SERIES_VALUES];
};

/* Remove all rows and release their memory. The table stays usable. */
void series_clear(struct series *series);

/* Returns the values of a row, and creates the row with zeros if it is new. Copies the names. */
uint64_t *series_values(struct series *series, struct slice group, struct slice topic);

/* Remove the named rows for which `keep` returns false. */
void series_prune(struct series *series, bool (*keep)(void *context, const struct series_row *row),
                  void *context);

/* Append a copy that another thread can read with series_next(). */
void series_pack(const struct series *series, struct buf *out);

/* Takes the next row from the output of series_pack(). The row borrows from `packed`. Returns false
 * at the end. */
bool series_next(struct slice *packed, struct series_row *row);

#endif
