/* One disk's budget for background I/O, which all broker groups on that disk share. It applies the
 * rule of disk_share.h with a clock, a lock and a sleep. Any thread. */
#ifndef COMMON_LOOPS_DISK_BUDGET_H
#define COMMON_LOOPS_DISK_BUDGET_H

#include "common/base/process/io_pacer.h"

struct disk_budget;

struct disk_budget *disk_budget_new(void);
/* No thread may still use the budget or its pacer. */
void disk_budget_free(struct disk_budget *budget);

/* Valid as long as the budget; NULL for a NULL budget. */
struct io_pacer *disk_budget_pacer(struct disk_budget *budget);

/* Call after each small sync of a log, with the uv_hrtime() of its start. */
void disk_budget_note_sync(struct disk_budget *budget, uint64_t began_ns);
/* Lifts the budget for a few ticks. Call it while sends are about to wait for background work. */
void disk_budget_hurry(struct disk_budget *budget);

/* The time that background I/O has been held back so far, summed over all threads. */
uint64_t disk_budget_waited_ms(struct disk_budget *budget);

#endif
