#include "broker/core/metadata/topic_losses.h"

#include "broker/core/metadata/topic_attributes.h"
#include "common/remoting/attributes/reserve_time.h"

static bool shortens_retention(struct slice before, struct slice after, uint64_t default_ms)
{
    uint64_t usual_ms = default_ms == 0 ? RESERVE_UNLIMITED : default_ms;
    uint64_t old_ms = reserve_time_in_effect(before, default_ms);
    uint64_t new_ms = reserve_time_in_effect(after, default_ms);
    if (new_ms == RESERVE_DEFAULT) {
        // Going back to the default retention counts as shortening even if the time is equal,
        // because the default does not protect messages against the size and disk limits.
        return old_ms != RESERVE_DEFAULT && old_ms >= usual_ms;
    }
    return new_ms < (old_ms == RESERVE_DEFAULT ? usual_ms : old_ms);
}

/* Whether the change starts or hastens the topic's removal from this broker group. Closing its
 * queues by hand counts, because that skips the steps at which a withdrawal waits for clients. */
static bool advances_withdrawal(const struct topic *known, const struct topic_spec *spec)
{
    int32_t old_s = 0;
    int32_t new_s = 0;
    return topic_attributes_withdrawn(spec->attributes, &new_s) &&
           (!topic_attributes_withdrawn(buf_slice(&known->attributes), &old_s) || new_s < old_s ||
            known->write_queue_count > 0 || spec->read_queue_count < known->read_queue_count ||
            (known->perm & ~spec->perm) != 0);
}

static bool shortens_lite_life(struct slice before, struct slice after)
{
    int64_t old_minutes = topic_attributes_number(before, TOPIC_LITE_EXPIRATION);
    int64_t new_minutes = topic_attributes_number(after, TOPIC_LITE_EXPIRATION);
    return new_minutes > 0 && (old_minutes <= 0 || new_minutes < old_minutes);
}

const char *topic_change_loss(const struct topic *known, const struct topic_spec *spec,
                              uint64_t default_ms)
{
    struct slice before = buf_slice(&known->attributes);
    if (shortens_retention(before, spec->attributes, default_ms)) {
        return "a shorter retention";
    }
    if (advances_withdrawal(known, spec)) {
        return "a withdrawal";
    }
    return shortens_lite_life(before, spec->attributes) ? "a shorter " TOPIC_LITE_EXPIRATION : NULL;
}
