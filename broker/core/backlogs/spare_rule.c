#include "broker/core/backlogs/spare_rule.h"

#include "common/base/min_max.h"

/* A later forecast counts as never. */
#define FORECAST_MAX_MS (100.0 * 365 * 24 * 3600 * 1000)

uint64_t spare_budget(const struct spare_disk *disk, uint32_t percent)
{
    if (disk->total == 0) {
        return UINT64_MAX;
    }
    uint64_t share = disk->total / 100 * percent / disk->groups;
    return disk->exhausted ? u64_min(share, SPARE_BUDGET_MIN) : share;
}

uint64_t spare_copy_max(const struct spare_disk *disk)
{
    enum { COPYING_GROUPS_MAX = 4, AVAILABLE_PER_COPY = 64 };
    // A segment's copies pass through the log, and then enter the store.
    uint64_t needed = UINT64_C(2) * SEGMENT_SIZE * u64_min(disk->groups, COPYING_GROUPS_MAX);
    return disk->total == 0 || disk->available >= disk->reserve + needed
               ? UINT64_MAX
               : u64_min(SPARE_BUDGET_MIN, disk->available / AVAILABLE_PER_COPY);
}

bool spare_admit(struct spare_account *account, uint64_t size, uint64_t added)
{
    bool fits = size <= account->budget && added <= account->budget - account->used;
    account->used += fits ? added : 0;
    return fits;
}

static struct spare_life until_full(uint64_t age_ms, struct spare_gauge gauge, enum loss_rule rule)
{
    double ms = gauge.used == 0 || gauge.limit == UINT64_MAX
                    ? FORECAST_MAX_MS
                    : (double)age_ms * (double)gauge.limit / (double)gauge.used;
    return (struct spare_life){ms < FORECAST_MAX_MS ? (uint64_t)ms : UINT64_MAX, rule};
}

static struct spare_life shorter(struct spare_life a, struct spare_life b)
{
    return b.ms < a.ms ? b : a;
}

struct spare_life spare_life(const struct spare_facts *facts)
{
    struct spare_life plain = {facts->retention_ms,
                               facts->own_retention ? LOSS_BY_TOPIC : LOSS_BY_AGE};
    struct spare_life spared = {facts->spare_ms,
                                facts->spare_ms == plain.ms ? plain.rule : LOSS_BY_SPARE_TIME};
    plain = shorter(plain, until_full(facts->age_ms, facts->size, LOSS_BY_SIZE));
    plain = shorter(plain, until_full(facts->age_ms, facts->disk, LOSS_BY_DISK));
    spared = shorter(spared, until_full(facts->age_ms, facts->space, LOSS_BY_SPARE_SPACE));
    return spared.ms > plain.ms ? spared : plain;
}
