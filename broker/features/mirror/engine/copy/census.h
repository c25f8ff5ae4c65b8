/* A set of the keys that a periodic listing has returned in its current or previous round. It keeps
 * only 64-bit hashes: at most 32 bytes per key in each of the two rounds. Pure; any one thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_CENSUS_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_CENSUS_H

#include "common/base/map.h"

enum { CENSUS_MAX = 16 * 1024 * 1024 }; /* The most keys that one round records. */

struct census_round {
    uint64_t *slots; /* A hash table of key hashes; 0 marks a free slot. */
    size_t capacity; /* The number of slots: 0 or a power of two. */
    size_t count;
};

/* A zeroed struct is a valid, empty set. */
struct census {
    struct census_round present;
    struct census_round last;
};

void census_close(struct census *census);
void census_add(struct census *census, struct slice key);
void census_end_round(struct census *census);
bool census_has(const struct census *census, struct slice key);
/* True if a round reached CENSUS_MAX keys, so census_has() may miss some. */
bool census_is_full(const struct census *census);

#endif
