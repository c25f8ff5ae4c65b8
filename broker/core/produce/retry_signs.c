#include "broker/core/produce/retry_signs.h"

enum {
    BACK_TO_BACK_MS = 300,
    TIMEOUT_USUAL_MS = 2500, /* No stock client times out sooner than this by default. */
    HELD_MIN_MS = 250,
};

enum likeness retry_signs_judge(const struct retry_signs *signs)
{
    uint64_t born_ms = (uint64_t)signs->born_ms;
    uint64_t recalled_ms = (uint64_t)signs->recalled_born_ms;
    if (born_ms == recalled_ms) {
        return LIKENESS_COPY; // Some clients give all attempts of a send the same born time.
    }
    if (born_ms > recalled_ms) {
        uint64_t close_ms = signs->same_due_time ? TIMER_SLOT_MS : BACK_TO_BACK_MS;
        bool copy = !signs->same_group && signs->answer >= ANSWER_FAILED &&
                    born_ms - recalled_ms <= close_ms;
        return copy ? LIKENESS_COPY : LIKENESS_OTHER;
    }
    if (signs->fired_ms != 0 && signs->fired_ms <= recalled_ms) {
        return LIKENESS_OTHER;
    }
    uint64_t earlier_ms = recalled_ms - born_ms;
    if (earlier_ms < signs->window_ms) {
        return LIKENESS_COPY;
    }
    if (earlier_ms > RETRY_BUDGET_MS) {
        return signs->answer == ANSWER_FAILED ? LIKENESS_EITHER : LIKENESS_OTHER;
    }
    if (signs->answer == ANSWER_FAILED || signs->held_ms >= TIMEOUT_USUAL_MS) {
        return LIKENESS_COPY;
    }
    if (signs->answer == ANSWER_UNRECORDED) {
        // No receipt exists for timers of this origin, so do as Apache does: recall all timers that
        // share a key and a time slot.
        return signs->same_due_time || earlier_ms <= TIMER_SLOT_MS ? LIKENESS_COPY
                                                                   : LIKENESS_EITHER;
    }
    // An acknowledged message is still in doubt if its producer may have retried: it may have timed
    // out before the message was even stored, or the network may have dropped the response.
    bool held =
        signs->held_ms >= HELD_MIN_MS && signs->held_ms + HELD_MIN_MS >= (int64_t)earlier_ms;
    return signs->answer == ANSWER_GIVEN && !held && earlier_ms < TIMEOUT_USUAL_MS
               ? LIKENESS_OTHER
               : LIKENESS_EITHER;
}
