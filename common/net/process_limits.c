#include "common/net/process_limits.h"

#include "common/base/process/cgroup.h"

#include <sys/resource.h>
#include <uv.h>

uint64_t process_memory_size(void)
{
    uint64_t all = uv_get_total_memory();
    uint64_t allowed = uv_get_constrained_memory(); // 0: not known.
    uint64_t limit = cgroup_memory_limit("/proc/self/cgroup", "/sys/fs/cgroup");
    all = limit < all ? limit : all;
    return allowed != 0 && allowed < all ? allowed : all;
}

unsigned process_core_count(void)
{
    unsigned all = uv_available_parallelism();
    uint64_t limit = cgroup_core_limit("/proc/self/cgroup", "/sys/fs/cgroup");
    return limit < all ? (unsigned)limit : all;
}

uint64_t process_raise_file_limit(void)
{
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return 0;
    }
    const struct rlimit raised = {limit.rlim_max, limit.rlim_max};
    return setrlimit(RLIMIT_NOFILE, &raised) == 0 ? limit.rlim_max : limit.rlim_cur;
}
