/* The smaller and the larger of two numbers. These are functions, so the compiler warns about a
 * mixed sign, and each argument is evaluated once. Pure; any thread. */
#ifndef COMMON_BASE_MIN_MAX_H
#define COMMON_BASE_MIN_MAX_H

#include <stdint.h>

static inline uint64_t u64_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t u64_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

static inline int64_t i64_min(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t i64_max(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline int32_t i32_max(int32_t a, int32_t b)
{
    return a > b ? a : b;
}

#endif
