#include "common/loops/disk_share.h"

#include "common/base/min_max.h"

enum {
    /* A sync is slow if it takes twice its usual time and this much more. */
    SLOW_MARGIN_NS = 1000 * 1000,
    /* The estimate of the usual sync falls faster than it rises, so it settles where one sync in
     * nine is quicker. */
    FALL_DIVISOR = 32,
    RISE_DIVISOR = 256,
    /* A shorter rest is not worth a sleep. It adds up with the next ones. */
    WAIT_MIN_NS = 200 * 1000,
};

static uint64_t left_ns(uint64_t until_ns, uint64_t now_ns)
{
    return until_ns > now_ns ? until_ns - now_ns : 0;
}

void disk_share_note_sync(struct disk_share *share, uint64_t took_ns, uint64_t now_ns)
{
    if (share->usual_ns == 0) {
        share->usual_ns = took_ns;
    } else if (took_ns < share->usual_ns) {
        share->usual_ns -= share->usual_ns / FALL_DIVISOR;
    } else {
        share->usual_ns += share->usual_ns / RISE_DIVISOR + 1;
    }
    if (took_ns > 2 * share->usual_ns + SLOW_MARGIN_NS) {
        uint64_t pressure_ns =
            left_ns(share->pressed_until_ns, now_ns) + SHARE_FADE_NS / SHARE_SLOW_SYNCS;
        share->pressed_until_ns = now_ns + u64_min(pressure_ns, SHARE_FADE_NS);
    }
}

void disk_share_note_piece(struct disk_share *share, uint64_t began_ns, uint64_t now_ns)
{
    uint64_t busy_ns = left_ns(now_ns, u64_max(began_ns, share->charged_until_ns));
    share->charged_until_ns = now_ns;
    // A rest that was due when the disk became busy has not happened, so it is still owed.
    uint64_t owed_ns = left_ns(share->rest_until_ns, now_ns - busy_ns);
    uint64_t earned_ns = u64_min(busy_ns, SHARE_WAIT_MAX_NS) * SHARE_REST_FACTOR *
                         left_ns(share->pressed_until_ns, now_ns) / SHARE_FADE_NS;
    share->rest_until_ns = disk_share_is_yielding(share, now_ns)
                               ? now_ns + u64_min(owed_ns + earned_ns, SHARE_WAIT_MAX_NS)
                               : 0;
}

void disk_share_hurry(struct disk_share *share, uint64_t now_ns)
{
    share->hurry_until_ns = now_ns + SHARE_HURRY_NS;
    share->rest_until_ns = 0;
}

bool disk_share_is_yielding(const struct disk_share *share, uint64_t now_ns)
{
    return now_ns < share->pressed_until_ns && now_ns >= share->hurry_until_ns;
}

uint64_t disk_share_wait_ns(const struct disk_share *share, uint64_t now_ns)
{
    uint64_t wait_ns = left_ns(share->rest_until_ns, now_ns);
    return wait_ns < WAIT_MIN_NS ? 0 : u64_min(wait_ns, SHARE_WAIT_MAX_NS);
}
