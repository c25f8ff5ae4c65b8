#include "broker/host/rules/gathering.h"

void gathering_note_commit(struct gathering *gathering, uint64_t term, uint64_t commit_ns,
                           uint64_t sync_ns)
{
    // Load makes commits slow too, so only the quickest ones tell the distance.
    bool first = term != gathering->term;
    gathering->term = term;
    gathering->commit_ns =
        first || commit_ns < gathering->commit_ns ? commit_ns : gathering->commit_ns;
    gathering->sync_ns = first || sync_ns < gathering->sync_ns ? sync_ns : gathering->sync_ns;
}

enum gather_verdict gathering_decide(struct gathering *gathering, size_t size, bool writing)
{
    bool gains =
        size < GATHER_SIZE && gathering->commit_ns < gathering->sync_ns + GATHER_DISTANT_NS;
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
