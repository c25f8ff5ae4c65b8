#include "raft-glue/replica/election_backoff.h"

uint32_t backoff_timeout_ms(const struct election_backoff *backoff)
{
    return backoff->base_ms << (backoff->alarms == 0 ? 0 : backoff->alarms - 1);
}

/* Counts at most one false alarm per configured timeout, because one stall shows in the messages of
 * several peers. */
static void raise_alarm(struct election_backoff *backoff, uint64_t now_ms)
{
    if (backoff->alarms == 0 || now_ms >= backoff->alarm_ms + backoff->base_ms) {
        backoff->alarms += backoff->alarms <= BACKOFF_DOUBLINGS_MAX;
        backoff->alarm_ms = now_ms;
    }
    backoff->needed_ms = now_ms;
}

void backoff_on_silence(struct election_backoff *backoff, uint64_t silence_ms, bool mattered,
                        uint64_t now_ms)
{
    uint32_t timeout_ms = backoff_timeout_ms(backoff);
    if (silence_ms > (uint64_t)BACKOFF_SILENCE_MAX * timeout_ms ||
        silence_ms > (uint64_t)backoff->base_ms << BACKOFF_DOUBLINGS_MAX) {
        return;
    }
    if (mattered && silence_ms > timeout_ms) {
        raise_alarm(backoff, now_ms);
    } else if (timeout_ms > backoff->base_ms && silence_ms > timeout_ms / 2) {
        backoff->needed_ms = now_ms;
    }
}

void backoff_on_failed_election(struct election_backoff *backoff, uint64_t now_ms)
{
    raise_alarm(backoff, now_ms);
}

void backoff_relax(struct election_backoff *backoff, uint64_t now_ms)
{
    if (backoff->alarms > 0 &&
        now_ms >= backoff->needed_ms + (uint64_t)BACKOFF_CALM * backoff->base_ms) {
        backoff->alarms--;
        backoff->needed_ms = now_ms;
    }
}
