#include "broker/host/rules/slow_disk.h"

enum { SLOWER_FACTOR = 4 };

bool disk_slower_than_majority(const struct replica_view *view, uint64_t slow_ms)
{
    size_t voters = 0;
    size_t faster = 0;
    for (size_t i = 0; i < view->member_count; i++) {
        const struct replica_member_view *member = &view->members[i];
        if (member->role == REPLICA_MEMBER_VOTER) {
            voters++;
            faster += member->reported && member->sync_ms * SLOWER_FACTOR <= view->sync_ms;
        }
    }
    return view->sync_ms >= slow_ms && faster > voters / 2;
}
