/* The operations of forks (fork.h), both of feature level 4. Pure; any thread. */
#ifndef BROKER_MACHINE_OPERATIONS_OPERATION_FORK_H
#define BROKER_MACHINE_OPERATIONS_OPERATION_FORK_H

#include <stdint.h>

/* The log goes on from an earlier state than clients may have seen. */
struct operation_fork {
    uint64_t time_ms; /* Wall clock. The entry's own time is that of the old state. */
};

/* A consumer has shown that its position in a queue is from after a fork. */
struct operation_join {
    uint64_t key;      /* fork_join_key() */
    uint64_t until_ms; /* Log time at which the watch ends. */
};

#endif
