/* Limits of cgroups that libuv 1.44 does not see. Blocking; any thread. */
#ifndef COMMON_BASE_PROCESS_CGROUP_H
#define COMMON_BASE_PROCESS_CGROUP_H

#include <stdint.h>

/* The lowest memory.max or memory.high, in bytes, of a process's cgroup and its ancestors;
 * UINT64_MAX without a limit. Pass "/proc/self/cgroup" and "/sys/fs/cgroup". */
uint64_t cgroup_memory_limit(const char *membership, const char *mount);
/* Likewise the lowest CPU quota of cgroup v1 or v2, in cores, rounded up. */
uint64_t cgroup_core_limit(const char *membership, const char *mount);

#endif
