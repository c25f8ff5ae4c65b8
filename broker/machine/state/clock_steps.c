/* Queries on the jumps of the log's time, for all parts of the state machine.
 * retention/machine_clock_steps.c applies CLOCK itself. */
#include "broker/machine/state/clock_steps.h"

#include "broker/machine/machine_internal.h"

bool machine_clock_unconfirmed(const struct machine *machine)
{
    return machine->clock_steps.unconfirmed;
}

uint64_t machine_clock_steps_since(const struct machine *machine, uint64_t stamp_ms)
{
    const struct clock_steps *steps = &machine->clock_steps;
    uint64_t sum_ms = 0;
    for (uint32_t i = steps->count; i > 0 && steps->steps[i - 1].at_ms > stamp_ms; i--) {
        sum_ms += steps->steps[i - 1].size_ms;
    }
    return sum_ms;
}
