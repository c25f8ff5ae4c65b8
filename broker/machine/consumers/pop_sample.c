#include "broker/machine/consumers/pop_sample.h"

#include "broker/machine/consumers/machine_popped.h"
#include "common/base/min_max.h"

struct pop_sample pop_sample_take(const struct group_work *group, const struct queue *queue,
                                  size_t max)
{
    struct pop_sample sample = {.first = INT64_MAX};
    const struct pop_queue *deliveries = pop_queue_of(group->pops, queue->id);
    if (deliveries == NULL) {
        return sample;
    }
    MAP_FOREACH(node, &deliveries->popped)
    {
        const struct popped *popped = CONTAINER_OF(node, struct popped, node);
        if (sample.examined == max) {
            break;
        }
        sample.examined++;
        sample.repeated += popped->repeats > 0;
        sample.first = i64_min(sample.first, popped->offset);
    }
    return sample;
}

bool pop_sample_current(const struct group_work *group, const struct queue *queue, size_t max,
                        uint64_t until_ms, struct machine_popped *out)
{
    const struct pop_queue *deliveries = pop_queue_of(group->pops, queue->id);
    if (deliveries == NULL) {
        return false;
    }
    MAP_FOREACH(node, &deliveries->popped)
    {
        if (max-- == 0) {
            break;
        }
        *out = popped_view(CONTAINER_OF(node, struct popped, node));
        if (out->due_ms <= until_ms || out->attempt != POP_UNORDERED) {
            return true;
        }
    }
    return false;
}
