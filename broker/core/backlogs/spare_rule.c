#include "broker/core/backlogs/spare_rule.h"

#include "common/base/min_max.h"

/* A later forecast counts as never. */
#define FORECAST_MAX_MS (100.0 * 365 * 24 * 3600 * 1000)

struct copy_limits spare_copy_limits(const struct spare_disk *disk, uint64_t log_size)
{
    // Even a disk without any free space has the log's reserve.
    enum { SPACE_PER_COPY = 3, FROM_LOG_RESERVE = SEGMENT_SIZE / 64 };
    uint64_t available = disk->total == 0 ? UINT64_MAX : disk->available;
    uint64_t room = (available - u64_min(available, disk->reserve)) / disk->groups;
    return (struct copy_limits){
        u64_min(SEGMENT_SIZE / 2, (available / SPACE_PER_COPY / disk->groups) + FROM_LOG_RESERVE),
        2 * u64_min(log_size / 2, room)};
}

uint64_t spare_gauge_full_ms(struct spare_gauge gauge, uint64_t age_ms)
{
    double ms = gauge.used == 0 || gauge.limit == UINT64_MAX
                    ? FORECAST_MAX_MS
                    : (double)age_ms * (double)gauge.limit / (double)gauge.used;
    return ms < FORECAST_MAX_MS ? (uint64_t)ms : UINT64_MAX;
}

static struct spare_life shorter(struct spare_life life, uint64_t ms, enum loss_rule rule)
{
    return ms < life.ms ? (struct spare_life){ms, rule} : life;
}

struct spare_life spare_life(const struct spare_facts *facts)
{
    struct spare_life life = {facts->retention_ms,
                              facts->own_retention ? LOSS_BY_TOPIC : LOSS_BY_AGE};
    if (facts->spare_ms != 0) {
        return facts->spare_ms == life.ms
                   ? life
                   : (struct spare_life){facts->spare_ms, LOSS_BY_SPARE_TIME};
    }
    life = shorter(life, spare_gauge_full_ms(facts->size, facts->age_ms), LOSS_BY_SIZE);
    return shorter(life, spare_gauge_full_ms(facts->disk, facts->age_ms), LOSS_BY_DISK);
}
