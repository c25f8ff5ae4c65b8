#include "broker/core/replication/late_sends.h"

#include "broker/core/broker.h"
#include "broker/core/channel/request_table.h"

enum {
    /* A pause this long counts as a freeze, because a stock client times a send out after 3 s. */
    FREEZE_MS = 2500,
    /* How many ticks after a freeze input still counts as old. The loop reads every socket between
     * two ticks, however slow the host is. */
    THAW_TICKS = 3,
    /* A connection that recovers delivers its buffered sends within this time. */
    BACKLOG_MS = 1000,
    /* Linux stops retransmitting and closes a connection after this time. */
    RETRANSMISSION_MAX_MS = 16 * 60 * 1000,
};

/* Detects a freeze of this process from a gap in the loop's time, because a socket does not tell
 * how long its bytes have waited. Sends call this too, since after a freeze the loop may read
 * before it ticks. Returns the monotonic time. */
static uint64_t notice_freeze(struct broker *broker)
{
    struct late_sends *late = &broker->proposer.late_sends;
    uint64_t now_ms = clock_monotonic_ms(broker->ports->clock);
    if (late->seen_ms != 0 && now_ms - late->seen_ms >= FREEZE_MS) {
        late->thawing_ticks = THAW_TICKS;
    }
    late->seen_ms = now_ms;
    if (late->thawing_ticks > 0) {
        late->stale_before_ms = now_ms + 1;
    }
    if (late->thawing_ticks > 0 || broker->state.leader_id == 0) {
        late->absent_ms = now_ms;
        late->absent_channel = broker->channels.next_id;
    }
    return now_ms;
}

void late_sends_tick(struct broker *broker)
{
    struct late_sends *late = &broker->proposer.late_sends;
    notice_freeze(broker);
    late->thawing_ticks -= late->thawing_ticks > 0;
}

/* Whether a send was made while this host was cut off, and arrives only now through TCP
 * retransmission, which can be a minute after the host's return. Only the message's born time shows
 * that. A program may set any born time, so all other signs must fit too, and a client that retries
 * is accepted. */
static bool was_retransmitted(const struct broker *broker, const struct channel *channel,
                              uint64_t arrived_ms, int64_t born_ms, int64_t clock_offset_ms)
{
    const struct late_sends *late = &broker->proposer.late_sends;
    const struct last_send *last = &channel->last_send;
    int64_t age_ms = clock_offset_ms - last->clock_offset_ms;
    if (age_ms < FREEZE_MS || age_ms > RETRANSMISSION_MAX_MS || (uint64_t)age_ms > arrived_ms) {
        return false;
    }
    uint64_t sent_ms = arrived_ms - (uint64_t)age_ms;
    // Allow slightly earlier born times, because a client's threads may write their sends in
    // another order than they created them.
    bool is_next =
        born_ms > last->born_ms || (last->born_varies && born_ms > last->born_ms - BACKLOG_MS);
    bool is_repeat = last->rejected_ms != 0 && arrived_ms > last->rejected_ms + BACKLOG_MS;
    return is_next && !is_repeat && channel->id < late->absent_channel &&
           sent_ms <= late->absent_ms && (!broker_leads(broker) || sent_ms < broker->led_since_ms);
}

bool late_send_arrives(struct broker *broker, const struct request *request, int64_t born_ms)
{
    uint64_t now_ms = notice_freeze(broker);
    uint64_t arrived_ms = request->was_held ? request->held_since_ms : now_ms;
    struct last_send *last = &request->channel->last_send;
    born_ms = born_ms < 0 ? 0 : born_ms > INT64_MAX / 2 ? INT64_MAX / 2 : born_ms;
    int64_t clock_offset_ms =
        (int64_t)(clock_wall_ms(broker->ports->clock) - (now_ms - arrived_ms)) - born_ms;
    bool late =
        (!broker_leads(broker) && arrived_ms < broker->proposer.late_sends.stale_before_ms) ||
        was_retransmitted(broker, request->channel, arrived_ms, born_ms, clock_offset_ms);
    if (!late) {
        bool varies = last->born_varies || (last->born_ms != 0 && born_ms != last->born_ms);
        *last = (struct last_send){born_ms, clock_offset_ms, varies, 0};
    } else if (!request->to.oneway && last->rejected_ms == 0) {
        last->rejected_ms = now_ms;
    }
    return late && !request->to.oneway;
}

static bool is_awaited_send(const struct waiter *waiter)
{
    return waiter->to.channel_id != 0 && !waiter->to.oneway &&
           request_has_trait(waiter->to.code, REQ_SENDS);
}

uint32_t late_sends_mark(struct broker *broker, struct batch *batch)
{
    const struct late_sends *late = &broker->proposer.late_sends;
    notice_freeze(broker);
    bool stale = batch->opened_ms < late->stale_before_ms;
    // A closed connection counts only if the batch had to wait for a leader. Otherwise the client
    // simply did not wait for its response.
    bool held = batch->number <= late->held_through || batch->in_doubt || batch->term != 0;
    uint32_t count = 0;
    for (uint32_t i = 0; (stale || held) && i < batch->waiter_count; i++) {
        struct waiter *waiter = &batch->waiters[i];
        if (is_awaited_send(waiter) &&
            (stale || channels_find(&broker->channels, waiter->to.channel_id) == NULL)) {
            waiter->dropped = true;
        } else if (waiter->numbered == NUMBERED_IS_SERIAL && i > 0) {
            waiter->dropped = waiter[-1].dropped;
        }
        count += waiter->dropped;
    }
    return count;
}
