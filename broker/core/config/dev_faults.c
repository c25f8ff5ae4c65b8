#include "broker/core/config/dev_faults.h"

#include "common/base/random.h"
#include "common/remoting/names.h"

#include <inttypes.h>

static uint64_t mix(uint64_t state, uint64_t value)
{
    struct random random = {state ^ value};
    return random_next(&random);
}

static uint64_t mix_text(uint64_t state, struct slice text)
{
    for (size_t i = 0; i < text.size; i++) {
        state = mix(state, text.data[i]);
    }
    return state;
}

/* Decides pseudo-randomly whether to inject a fault. The logger's name is that of the broker group,
 * so each group gets different faults. */
static bool hits(const struct dev_faults *faults, const struct log *log, uint64_t place)
{
    return mix(mix_text(faults->seed, slice_text(log->name)), place) % 100 < faults->percent;
}

bool dev_fault_drops_commit(const struct dev_faults *faults, const struct log *log,
                            struct slice producer_group, int64_t half_offset)
{
    if (faults->percent == 0 || !group_name_valid(producer_group) ||
        !hits(faults, log, (uint64_t)half_offset)) {
        return false;
    }
    log_warn(log, "fault: dropped a commit", "producer_group=%.*s half_offset=%" PRId64,
             SLICE_ARGS(producer_group), half_offset);
    return true;
}

bool dev_fault_redelivers(const struct dev_faults *faults, const struct log *log,
                          struct slice group, struct slice topic, int32_t queue_id, int64_t offset)
{
    if (faults->percent == 0 || group_is_system(group) || !group_name_valid(group) ||
        topic_is_dead_letter(topic) ||
        !hits(faults, log, mix(mix_text((uint64_t)queue_id, topic), (uint64_t)offset))) {
        return false;
    }
    log_warn(log, "fault: delivering twice", "group=%.*s topic=%.*s queue=%d offset=%" PRId64,
             SLICE_ARGS(group), SLICE_ARGS(topic), queue_id, offset);
    return true;
}

void dev_fault_repeat(const struct dev_faults *faults, const struct log *log, struct slice group,
                      struct slice messages, size_t size_max, struct buf *out)
{
    struct message message;
    size_t size;
    while (messages.size > 0 && message_decode(messages, &message, &size) == STATUS_OK) {
        buf_put(out, messages.data, size);
        if (out->size + messages.size <= size_max &&
            dev_fault_redelivers(faults, log, group, message.topic, message.queue_id,
                                 message.queue_offset)) {
            buf_put(out, messages.data, size);
        }
        messages = slice_from(messages, size);
    }
    buf_put_slice(out, messages);
}
