/* Applies CLOCK, which records jumps of the log's time (clock_steps.h). The row exists only while
 * there is a jump or the time is unconfirmed, so a group with good clocks has none. */
#include "broker/machine/state/clock_steps.h"

#include "broker/machine/machine_internal.h"

enum { STEP_SIZE = 16, ROW_SIZE_MAX = 1 + CLOCK_STEPS_MAX * STEP_SIZE };

static bool has_row(const struct clock_steps *steps)
{
    return steps->unconfirmed || steps->count > 0;
}

static struct slice row_encode(const struct clock_steps *steps, uint8_t row[ROW_SIZE_MAX])
{
    row[0] = steps->unconfirmed;
    for (size_t i = 0; i < steps->count; i++) {
        le64_put(row + 1 + i * STEP_SIZE, steps->steps[i].at_ms);
        le64_put(row + 9 + i * STEP_SIZE, steps->steps[i].size_ms);
    }
    return slice_of(row, 1 + (size_t)steps->count * STEP_SIZE);
}

/* Chooses the clock step to merge into the next one. Merging makes the timestamps between the two
 * look younger by the step's size, so this picks the step for which that is the smallest share of
 * their age. Always merging the oldest would pile up every past step on timestamps that are only
 * CLOCK_STEPS_MAX steps old. */
static uint32_t cheapest_to_move(const struct clock_steps *steps, uint64_t now_ms)
{
    enum { PRECISION = 1024 };
    uint32_t cheapest = 0;
    uint64_t best = 0;
    for (uint32_t i = 0; i + 1 < steps->count; i++) {
        uint64_t age_ms = now_ms - steps->steps[i + 1].at_ms;
        uint64_t size_ms = steps->steps[i].size_ms;
        uint64_t ratio = age_ms * PRECISION / (size_ms > 0 ? size_ms : 1);
        if (ratio > best) {
            best = ratio;
            cheapest = i;
        }
    }
    return cheapest;
}

static void add_step(struct clock_steps *steps, struct clock_step step)
{
    if (steps->count == CLOCK_STEPS_MAX) {
        uint32_t at = cheapest_to_move(steps, step.at_ms);
        steps->steps[at + 1].size_ms += steps->steps[at].size_ms;
        steps->count--;
        memmove(steps->steps + at, steps->steps + at + 1, (steps->count - at) * sizeof step);
    }
    steps->steps[steps->count++] = step;
}

void apply_clock(struct machine *machine, const struct operation *operation,
                 struct operation_result *result)
{
    const struct operation_clock *clock = &operation->clock;
    (void)result;
    struct clock_steps *steps = &machine->clock_steps;
    uint64_t now_ms = machine->meta.clock_ms;
    steps->unconfirmed = clock->unconfirmed;
    if (clock->step_ms != 0) {
        add_step(steps,
                 (struct clock_step){now_ms, clock->step_ms < now_ms ? clock->step_ms : now_ms});
    }
    uint8_t row[ROW_SIZE_MAX];
    struct key key = key_family_first(KEY_CLOCK_STEPS);
    if (has_row(steps)) {
        kv_batch_put(machine->deletes, key_slice(&key), row_encode(steps, row));
    } else {
        kv_batch_delete(machine->deletes, key_slice(&key));
    }
    machine->dirty_size += ROW_SIZE_MAX;
}

enum status clock_steps_load(struct machine *machine, struct slice key, struct slice value)
{
    struct clock_steps *steps = &machine->clock_steps;
    if (key.size != 1 || value.size % STEP_SIZE != 1 || value.size > ROW_SIZE_MAX ||
        value.data[0] > 1) {
        return STATUS_CORRUPT;
    }
    steps->unconfirmed = value.data[0] != 0;
    for (size_t at = 1; at < value.size; at += STEP_SIZE) {
        add_step(steps,
                 (struct clock_step){le64_get(value.data + at), le64_get(value.data + at + 8)});
    }
    return STATUS_OK;
}

uint64_t clock_steps_hash(const struct machine *machine)
{
    uint8_t row[ROW_SIZE_MAX];
    const struct clock_steps *steps = &machine->clock_steps;
    return has_row(steps)
               ? machine_item_hash(KEY_CLOCK_STEPS, slice_of(NULL, 0), row_encode(steps, row))
               : 0;
}
