#include "broker/features/mirror/requests/standby_wire.h"

#include "common/base/cluster/lineage.h"

enum follow_verdict follow_judge(const struct log_head *reader, const struct log_reach *log)
{
    if (reader->index == 0) {
        return FOLLOW_CONTINUES;
    }
    if (lineage_ids_differ(reader->lineage, log->lineage)) {
        return FOLLOW_FOREIGN;
    }
    if (reader->index >= log->first) {
        return reader->index <= log->end && log_heads_equal(reader, &log->at) ? FOLLOW_CONTINUES
                                                                              : FOLLOW_DIVERGED;
    }
    if (reader->index + 1 == log->first && reader->term == log->at.term) {
        return FOLLOW_CONTINUES;
    }
    // The reader's entry is trimmed, so compare epochs: only a recovery or a restore takes back a
    // committed entry, and both begin a new epoch.
    return epoch_of(reader->term) == epoch_of(log->end_term) ? FOLLOW_TRIMMED : FOLLOW_DIVERGED;
}
