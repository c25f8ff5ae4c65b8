/* Steps of the log's time that do not count as age, and whether a majority of clocks agreed on that
 * time. CLOCK records both, from feature level 3 on. Times are milliseconds. Loop thread only. */
#ifndef BROKER_MACHINE_STATE_CLOCK_STEPS_H
#define BROKER_MACHINE_STATE_CLOCK_STEPS_H

#include <stdbool.h>
#include <stdint.h>

struct machine;

/* Beyond so many, two neighbours become one step at the later time, which only lowers ages. */
enum { CLOCK_STEPS_MAX = 32 };

struct clock_steps {
    bool unconfirmed;
    uint32_t count;
    struct clock_step {
        uint64_t at_ms; /* The log's time after it. */
        uint64_t size_ms;
    } steps[CLOCK_STEPS_MAX]; /* Oldest first. */
};

bool machine_clock_unconfirmed(const struct machine *machine);

/* The sum of the steps since the log's time was stamp_ms. */
uint64_t machine_clock_steps_since(const struct machine *machine, uint64_t stamp_ms);

#endif
