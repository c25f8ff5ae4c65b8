#include "broker/core/stats/timeline.h"

/* Returns 0 if the counter has fallen, because counters restart when a replica is reopened. */
static uint64_t growth(uint64_t now, uint64_t before)
{
    return now > before ? now - before : 0;
}

void timeline_note(struct timeline *timeline, uint64_t wall_ms,
                   const struct timeline_counts *totals)
{
    uint64_t number = wall_ms / TIMELINE_SLOT_MS;
    const struct timeline_counts *before = &timeline->totals;
    if (timeline->number != 0 && (number == timeline->number || number == timeline->number + 1)) {
        struct timeline_slot *slot = &timeline->slots[number % TIMELINE_SLOTS];
        if (slot->number != number) {
            *slot = (struct timeline_slot){.number = number, .counts.leads = before->leads};
        }
        slot->counts.leads &= totals->leads;
        slot->counts.stored += growth(totals->stored, before->stored);
        slot->counts.delivered += growth(totals->delivered, before->delivered);
        for (size_t i = 0; i <= LATENCY_BOUNDS; i++) {
            slot->counts.commits.counts[i] +=
                growth(totals->commits.counts[i], before->commits.counts[i]);
        }
    }
    timeline->number = number;
    timeline->totals = *totals;
}

const struct timeline_counts *timeline_find(const struct timeline *timeline, uint64_t number)
{
    const struct timeline_slot *slot = &timeline->slots[number % TIMELINE_SLOTS];
    return number != 0 && slot->number == number ? &slot->counts : NULL;
}
