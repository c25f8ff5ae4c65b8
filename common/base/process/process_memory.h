/* The memory that this process uses. Any thread; it waits for no disk. */
#ifndef COMMON_BASE_PROCESS_PROCESS_MEMORY_H
#define COMMON_BASE_PROCESS_PROCESS_MEMORY_H

#include <stdint.h>

/* Resident bytes, or 0 if they are not known. */
uint64_t process_resident_bytes(void);

#endif
