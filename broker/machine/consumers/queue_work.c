#include "broker/machine/consumers/queue_work.h"

#include "broker/machine/consumers/offset_row.h"
#include "broker/machine/consumers/pop_spill.h"
#include "broker/machine/consumers/trails.h"
#include "common/base/min_max.h"
#include "common/remoting/names.h"

struct group_work group_work_of_row(const struct machine *machine, const struct offset_row *row,
                                    const struct topic *topic)
{
    bool may_pop = row != NULL && !list_empty(&topic->pop_places);
    return (struct group_work){
        .machine = machine,
        .row = row,
        .pops = may_pop ? pop_place_find(machine, row->group, row->topic) : NULL,
    };
}

struct group_work group_work_find(const struct machine *machine, struct slice group,
                                  const struct topic *topic)
{
    return group_work_of_row(machine, offset_row_find(machine, group, name_slice(&topic->name)),
                             topic);
}

struct queue_work queue_work_of(const struct group_work *group, const struct queue *queue)
{
    int64_t offset = offset_row_shown(group->machine, group->row, queue->id);
    int64_t next = i64_min(i64_max(offset, queue->offset_first), queue->offset_next);
    struct queue_work work = {offset, next, (uint64_t)(queue->offset_next - next), 0};
    const struct pop_queue *pops = pop_queue_of(group->pops, queue->id);
    if (pops != NULL) {
        work.popped = pops->popped.count + (pops->spill == NULL ? 0 : pops->spill->count);
    }
    return work;
}

bool group_work_is_at_reset(const struct group_work *group, const struct queue *queue)
{
    const struct offset_state state = offset_row_state(group->row, queue);
    return state.held ||
           (state.reset.index != 0 && state.reset.to == queue_work_of(group, queue).offset);
}

uint64_t group_work_lag(const struct group_work *group, const struct topic *topic,
                        uint32_t queue_count)
{
    uint64_t lag = 0;
    for (uint32_t id = 0; id < queue_count; id++) {
        const struct queue_work work = queue_work_of(group, &topic->queues[id]);
        lag += work.unread + work.popped;
    }
    return lag;
}

struct group_work letters_work(const struct machine *machine, const struct topic *topic)
{
    return group_work_find(machine, slice_text(GROUP_DEAD_LETTERS), topic);
}

uint64_t unresolved_letters(const struct machine *machine, const struct topic *topic)
{
    const struct group_work letters = letters_work(machine, topic);
    uint64_t count = 0;
    for (uint32_t id = 0; id < topic->queue_count; id++) {
        const struct queue_work work = queue_work_of(&letters, &topic->queues[id]);
        count += work.unread -
                 u64_min(work.unread, letters_discarded(machine, &topic->queues[id], work.next));
    }
    return count;
}
