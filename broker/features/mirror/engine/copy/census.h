/* Which keys a listing that repeats has shown, in this round or the last. It keeps only 64-bit
 * hashes: at most 32 bytes for a key in each of the two rounds. Pure; any one thread. */
#ifndef BROKER_FEATURES_MIRROR_ENGINE_COPY_CENSUS_H
#define BROKER_FEATURES_MIRROR_ENGINE_COPY_CENSUS_H

#include "common/base/map.h"

enum { CENSUS_MAX = 16 * 1024 * 1024 }; /* Keys of one round. */

struct census_round {
    uint64_t *slots; /* 0: free. */
    size_t capacity; /* 0, or a power of two. */
    size_t count;
};

/* Zeroed, it is valid. */
struct census {
    struct census_round present;
    struct census_round last;
};

void census_close(struct census *census);
void census_add(struct census *census, struct slice key);
void census_end_round(struct census *census);
bool census_has(const struct census *census, struct slice key);
/* Whether keys may have been left out. */
bool census_is_full(const struct census *census);

#endif
