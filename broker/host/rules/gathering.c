#include "broker/host/rules/gathering.h"

#include "common/base/min_max.h"

void gathering_note_commit(struct gathering *gathering, uint64_t term, uint64_t commit_ns,
                           uint64_t sync_ns)
{
    // Keep the term's minimums. Load slows commits too, so only the quickest ones show how distant
    // the followers are.
    bool first = term != gathering->term;
    gathering->term = term;
    gathering->last_sync_ns = sync_ns;
    gathering->commit_ns =
        first || commit_ns < gathering->commit_ns ? commit_ns : gathering->commit_ns;
    gathering->sync_ns = first || sync_ns < gathering->sync_ns ? sync_ns : gathering->sync_ns;
}

static bool may_grow(const struct gathering *gathering, size_t size)
{
    return size < GATHER_SIZE && !gathering->hurries;
}

bool gathering_awaits_commit(const struct gathering *gathering, size_t size, uint64_t now_ms)
{
    // The wait costs a round trip to the followers, so that must be short beside a sync.
    return size <= LOCKSTEP_SIZE_MAX && now_ms < gathering->proposed_ms + GATHER_COMMIT_MS &&
           gathering->commit_ns < gathering->sync_ns + gathering->last_sync_ns / 2;
}

enum gather_verdict gathering_decide(struct gathering *gathering, size_t size, bool writing)
{
    bool gains =
        may_grow(gathering, size) && gathering->commit_ns < gathering->sync_ns + GATHER_DISTANT_NS;
    if (gains && writing) {
        return GATHER_AWAIT_WRITE;
    }
    if (gains && size != gathering->seen_size && gathering->looks < GATHER_LOOKS_MAX) {
        gathering->seen_size = size;
        gathering->looks++;
        return GATHER_LOOK_AGAIN;
    }
    gathering->seen_size = 0;
    gathering->looks = 0;
    return GATHER_PROPOSE;
}

void gathering_note_entry(struct gathering *gathering, uint64_t now_ms)
{
    gathering->proposed_ms = now_ms;
    uint64_t from_ms = u64_max(gathering->booked_ms, now_ms);
    uint64_t latest_ms = now_ms + (uint64_t)GATHER_BURST * GATHER_RIDE_MS;
    gathering->booked_ms = u64_min(from_ms, latest_ms) + GATHER_RIDE_MS;
}

uint64_t gathering_ride_until_ms(const struct gathering *gathering, size_t size)
{
    uint64_t burst_ms = (uint64_t)GATHER_BURST * GATHER_RIDE_MS;
    bool busy = gathering->booked_ms > burst_ms;
    return busy && may_grow(gathering, size) ? gathering->booked_ms - burst_ms : 0;
}
