/* What the operating system lets a server use. Blocking; call at the start. */
#ifndef COMMON_NET_PROCESS_LIMITS_H
#define COMMON_NET_PROCESS_LIMITS_H

#include <stdint.h>

/* The bytes of memory of the host or the cgroup; 0 if unknown. */
uint64_t process_memory_size(void);
/* The cores that the process's affinity and its cgroup's CPU quota allow; at least 1. */
unsigned process_core_count(void);
/* Raises the soft limit of open files to the hard one. Returns the limit in effect; 0 if unknown.
 */
uint64_t process_raise_file_limit(void);

#endif
