/* Limits of cgroup v2, which libuv 1.44 does not see. Blocking; any thread. */
#ifndef COMMON_BASE_PROCESS_CGROUP_H
#define COMMON_BASE_PROCESS_CGROUP_H

#include <stdint.h>

/* The lowest memory.max or memory.high, in bytes, of a process's cgroup and its ancestors;
 * UINT64_MAX without a limit. Pass "/proc/self/cgroup" and "/sys/fs/cgroup". */
uint64_t cgroup_memory_limit(const char *membership, const char *mount);

#endif
