/* Sums up unfinished and lost work (backlogs.h, losses.h) for the metrics. Loop thread only. */
#ifndef BROKER_CORE_OBSERVE_WORK_FIGURES_H
#define BROKER_CORE_OBSERVE_WORK_FIGURES_H

#include "broker/machine/consumers/unfinished.h"

struct broker;
struct series;

/* Counts are messages or transactions. A follower has only `lost_total`. */
struct work_figures {
    uint64_t at_risk[WORK_KINDS];
    uint64_t deadline_ms[WORK_KINDS]; /* The earliest of those at risk; 0: there is none. */
    uint64_t lost[WORK_KINDS];        /* Awaited, and not dismissed. */
    uint64_t lost_total[WORK_KINDS];
    uint64_t spared_bytes;
    /* These two leave out the transactions whose checker has said "rollback". */
    uint64_t awaiting_operator;
    uint64_t oldest_in_doubt_ms; /* An age. */
};

/* Visits all backlogs at risk, losses and producer groups, so call it about once a second. */
struct work_figures work_figures_read(const struct broker *broker);

/* The same for each group, as the rows of METER_UNFINISHED. Call it on the leader, with an empty
 * table. */
void work_series_fill(const struct broker *broker, struct series *table);
/* The rows of METER_OWED, on the same terms. */
void owed_series_fill(const struct broker *broker, struct series *table);

#endif
