#include "broker/machine/consumers/unresolved_letters.h"

#include "common/base/min_max.h"
#include "common/remoting/names.h"

int64_t unresolved_letters_in(const struct machine *machine, const struct topic *topic,
                              const struct queue *queue)
{
    int64_t mark = 0;
    machine_offset_find(machine, slice_text(GROUP_DEAD_LETTERS), name_slice(&topic->name),
                        queue->id, &mark);
    return i64_max(0, queue->offset_next - i64_max(mark, queue->offset_first));
}

int64_t unresolved_letters(const struct machine *machine, const struct topic *topic)
{
    int64_t count = 0;
    for (uint32_t id = 0; id < topic->queue_count; id++) {
        count += unresolved_letters_in(machine, topic, &topic->queues[id]);
    }
    return count;
}
