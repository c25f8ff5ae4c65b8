/* Counts the calls of memcmp(), with which the product compares names. The count shows a search of
 * all items for each item, whatever the machine's speed. Link with --wrap=memcmp. One thread. */
#ifndef TESTS_SUPPORT_COMPARISON_COUNT_H
#define TESTS_SUPPORT_COMPARISON_COUNT_H

#include <stddef.h>

/* Returns the number of calls since the program began. */
size_t comparison_count(void);

#endif
