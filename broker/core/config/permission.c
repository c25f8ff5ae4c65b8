#include "broker/core/config/permission.h"

#include "common/remoting/names.h"

bool permission_allows(const struct live_settings *live, bool writes, bool reads)
{
    int32_t permission = live_permission(live);
    return ((permission & PERM_WRITE) != 0 || !writes) && ((permission & PERM_READ) != 0 || !reads);
}

int32_t permission_in_route(const struct live_settings *live, int32_t topic_permission)
{
    return topic_permission & (live_route_permission(live) | ~(PERM_READ | PERM_WRITE));
}
