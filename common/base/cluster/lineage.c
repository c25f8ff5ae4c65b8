#include "common/base/cluster/lineage.h"

enum {
    ORIGIN_S = 1577836800,
    /* Terms per epoch: few enough that a term fits a JavaScript number, and that the term of a
     * promoted mirror is higher. */
    EPOCH_TERMS = 2000000,
    /* The lowest epoch. Release 0.3 restores with the time in milliseconds as the term, and such
     * terms stay below this epoch. */
    EPOCH_MIN = 5000000,
    RANDOM_BITS = 31,
};

static uint64_t seconds_of(uint64_t wall_ms)
{
    uint64_t seconds =
        wall_ms / 1000 > ORIGIN_S + EPOCH_MIN ? wall_ms / 1000 - ORIGIN_S : EPOCH_MIN;
    return seconds < UINT32_MAX ? seconds : UINT32_MAX;
}

uint64_t lineage_new_id(uint64_t wall_ms, uint64_t random)
{
    return seconds_of(wall_ms) << RANDOM_BITS | random >> (64 - RANDOM_BITS);
}

uint64_t lineage_since(struct lineage lineage)
{
    uint64_t birth = lineage.id >> RANDOM_BITS;
    return birth > lineage.epoch ? birth : lineage.epoch;
}

uint64_t epoch_of(uint64_t term)
{
    return term / EPOCH_TERMS < EPOCH_MIN ? 0 : term / EPOCH_TERMS;
}

uint64_t epoch_first_term(uint64_t epoch)
{
    return epoch * EPOCH_TERMS + 1;
}

uint64_t epoch_wall_ms(uint64_t epoch)
{
    return (epoch + ORIGIN_S) * 1000;
}

uint64_t epoch_after(uint64_t known, uint64_t wall_ms)
{
    return seconds_of(wall_ms) > known ? seconds_of(wall_ms) : known + 1;
}

uint64_t epoch_of_recovery(uint64_t known, uint64_t wall_ms)
{
    return epoch_after(known, wall_ms + 1000);
}
