/* Counts the allocations of the product and of jansson, as a measure of work that no clock can
 * disturb. Link with WORK_COUNT_OPTIONS. One thread. */
#ifndef TESTS_SUPPORT_WORK_COUNT_H
#define TESTS_SUPPORT_WORK_COUNT_H

#include <stddef.h>

struct work_count {
    size_t allocations;
    size_t bytes;
};

/* Before the first JSON value is made. */
void work_count_start(void);
/* Since the program began. */
struct work_count work_count(void);

#endif
